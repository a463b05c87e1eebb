check: starts-miner-or-tunnel
title: A miner or a tunnel starts by itself
severity: medium
technique: T1572
why: A tunnel opens the network to the outside, and a miner spends the host.
table: startup
where: >-
  behaviour.exists(one, one in ["miner", "tunnel"])
identity: [path, text]
remove: >-
  "miner" in behaviour
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {behaviour: [miner]}
passes: {behaviour: [detaches]}
