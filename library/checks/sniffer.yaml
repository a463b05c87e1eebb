check: sniffer
title: A program reads raw packets
severity: medium
technique: T1205.002
why: It can record traffic, or wait for a secret packet without an open port.
table: sockets
where: >-
  protocol in ["packet", "raw"] && exe != "" && !(provenance in ["packaged", "unknown"]
  && exe.matches('/(systemd-networkd|NetworkManager|dhclient|dhcpcd|dhcpd|wickedd.*|dnsmasq|wpa_supplicant|lldpd|keepalived|radvd|ping|suricata)$'))
remove: true
fires: {protocol: packet, exe: /usr/bin/perl, provenance: packaged}
passes: {protocol: packet, exe: /usr/sbin/dhclient, provenance: packaged}
