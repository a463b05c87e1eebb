check: preloaded-library
title: A library is loaded into every program
severity: high
technique: T1574.006
why: Rootkits use ld.so.preload to hide files and processes.
table: startup
where: >-
  kind == "preload" && command != null
identity: [path, text]
remove: true
fires: {kind: preload, command: /usr/lib/x.so}
passes: {kind: preload}
