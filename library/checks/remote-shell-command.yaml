check: remote-shell-command
title: A process offers a shell to a remote party
severity: high
technique: T1059.004
why: Its command ties a shell to a network connection.
table: processes
where: >-
  "remote_shell" in behaviour
remove: true
fires: {behaviour: [remote_shell]}
passes: {behaviour: [calls_address]}
