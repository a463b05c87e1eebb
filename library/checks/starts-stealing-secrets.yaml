check: starts-stealing-secrets
title: A command that starts by itself sends or records secrets
severity: medium
technique: T1552
why: It passes keys, passwords or the environment to the network or to a hidden file.
table: startup
where: >-
  "steals_secrets" in behaviour && kind != "server_setting"
identity: [path, text]
remove: true
advice: Change these secrets afterwards.
fires: {kind: cron, behaviour: [steals_secrets]}
passes: {kind: cron, behaviour: [detaches]}
