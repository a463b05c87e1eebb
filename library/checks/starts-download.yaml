check: starts-download
title: A command that starts by itself runs a download
severity: high
technique: T1105
why: Whoever controls that address controls the host.
table: startup
where: >-
  "runs_download" in behaviour
identity: [path, text]
remove: true
fires: {behaviour: [runs_download]}
passes: {behaviour: [calls_address]}
