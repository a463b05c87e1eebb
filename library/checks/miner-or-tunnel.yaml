check: miner-or-tunnel
title: A process has the arguments of a tunnel or a miner
severity: medium
technique: T1572
why: A tunnel opens the network to the outside, and a miner spends the host.
table: processes
where: >-
  behaviour.exists(one, one in ["miner", "tunnel"])
remove: >-
  "miner" in behaviour
advice: If the tunnel is yours, dismiss the finding.
fires: {behaviour: [miner]}
passes: {behaviour: [detaches]}
