check: web-shell
title: An application runs what a request sends
severity: high
technique: T1505.003
why: Whoever knows its address can run commands.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  line != null && behaviour[0] == "runs_request"
# A longer file is more often a real application that is careless with a request.
doubtful: >-
  size > 4096 && !(integrity in ["changed", "added", "backdated"]) && !behaviour.exists(one, one in ["remote_shell", "miner", "obfuscated"])
remove: true
fires: {provenance: unowned, line: 1, traits: [], behaviour: [runs_request]}
passes: {provenance: unowned, line: 1, traits: [], behaviour: [hidden_file]}
