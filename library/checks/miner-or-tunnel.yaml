check: miner-or-tunnel
title: A process has the arguments of a tunnel or a miner
severity: medium
technique: T1572
why: A tunnel opens the network to the outside, and a miner spends the host.
table: processes
where: >-
  cmdline.matches(r'stratum\+(tcp|ssl)://|--donate-level|^(\S*/)?((auto)?ssh( .*)? -[a-zA-Z]*[RD] ?\S|(xmrig|chisel|ngrok|frpc|gs-netcat)\b)')
remove: true
fires: {cmdline: "ssh -fNR 9:localhost:22 192.0.2.1"}
passes: {cmdline: ssh 192.0.2.1}
