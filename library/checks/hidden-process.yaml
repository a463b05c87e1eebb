check: hidden-process
title: A process is hidden
severity: high
technique: T1014
why: It answers, but /proc does not show it.
table: kernel
where: >-
  kind == "hidden_process"
identity: [kind, pid]
remove: true
advice: If a mount covers its folder in /proc, unmount that and check again. Otherwise isolate the host.
fires: {kind: hidden_process}
passes: {kind: module}
