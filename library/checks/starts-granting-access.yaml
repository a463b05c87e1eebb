check: starts-granting-access
title: A command that starts by itself grants access
severity: medium
technique: T1098
why: It brings back an account, a key or a privilege after its removal.
table: startup
where: >-
  "grants_access" in behaviour
identity: [path, text]
remove: >-
  !text.contains("https://")
advice: A job that fetches your team's keys looks the same, so it gets no command.
fires: {behaviour: [grants_access]}
passes: {behaviour: [detaches]}
