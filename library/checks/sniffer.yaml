check: sniffer
title: A program reads raw packets
severity: medium
technique: T1205.002
why: It can record traffic, or wait for a secret packet without an open port.
table: sockets
where: >-
  protocol in ["packet", "raw"] && exe != ""
  && (exe.matches(r'/(tcpdump|dumpcap|ngrep|nc[\w.]*|socat1?|(python|perl|ruby|php)[\d.]*)$')
  || !(provenance in ["packaged", "unknown"]) && !exe.matches('^/(opt|snap|usr/local)/[^.]'))
remove: >-
  provenance != "packaged"
advice: If nobody on your team started it, end the process.
fires: {protocol: packet, exe: /usr/sbin/x, provenance: unowned}
passes: {protocol: packet, exe: /usr/sbin/dhclient, provenance: packaged}
