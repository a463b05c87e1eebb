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
on_host:
  - when: detail.contains("covered")
    run: umount /proc/${pid} && kill -KILL ${pid}
  - run: kill -KILL ${pid}
advice: Unless a mount hides it, a rootkit does. Then isolate the host, and install it anew.
fires: {kind: hidden_process}
passes: {kind: module}
