check: preloaded-library
title: A library is loaded into every program
severity: high
technique: T1574.006
why: Rootkits use ld.so.preload to hide files and processes.
table: startup
where: >-
  kind == "preload" && foreign_program != null && !foreign_program.matches("^/opt/[^/]+/|/liboneagentproc")
identity: [path, text]
remove: true
fires: {kind: preload, foreign_program: /usr/lib/x.so}
passes: {kind: preload, foreign_program: /opt/vendor/inject/x.so}
