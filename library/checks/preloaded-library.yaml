check: preloaded-library
title: A library is loaded into every program
severity: high
technique: T1574.006
why: Rootkits use ld.so.preload to hide files and processes.
table: startup
where: >-
  kind == "preload" && foreign_program != null && !foreign_program.matches("^/opt/[^/]+/|/liboneagentproc")
identity: [path, text]
# Loggers and allocators that were built by hand lie there.
doubtful: >-
  foreign_program.matches(r'^/usr/local/lib\w*(/[^./][^/]*)+$')
remove: true
fires: {kind: preload, foreign_program: /usr/lib/x.so}
passes: {kind: preload, foreign_program: /opt/vendor/inject/x.so}
