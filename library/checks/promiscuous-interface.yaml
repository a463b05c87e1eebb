check: promiscuous-interface
title: An interface takes the packets of other hosts
severity: low
technique: T1040
why: Sniffers need that, and otherwise only bridges do.
table: network
where: >-
  promiscuous == true && !interface.matches("^(veth|tap|vnet|br|docker|cni|ovs)")
on_host:
  - run: ip link set dev ${interface} promisc off
advice: It stays so while a sniffer runs.
fires: {promiscuous: true, interface: eth0}
passes: {promiscuous: true, interface: veth1}
