check: promiscuous-interface
title: An interface takes the packets of other hosts
severity: low
technique: T1040
why: Sniffers need that, and otherwise only bridges do.
table: network
where: >-
  promiscuous == true && !interface.matches("^(veth|tap|vnet|br|docker|cni|ovs)")
advice: Bridges and virtual interfaces need this. Otherwise look for the sniffer, with which it ends.
fires: {promiscuous: true, interface: eth0}
passes: {promiscuous: true, interface: veth1}
