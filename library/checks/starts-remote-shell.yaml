check: starts-remote-shell
title: A shell for a remote party starts by itself
severity: high
technique: T1059.004
why: The command ties a shell to a network connection.
table: startup
where: >-
  behaviour.exists(one, one in ["remote_shell", "runs_request"])
identity: [path, text]
remove: true
fires: {behaviour: [remote_shell]}
passes: {behaviour: [calls_address]}
