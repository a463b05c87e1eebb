check: preloaded-tracer
title: A package's or a vendor's library is loaded into every program
severity: medium
technique: T1574.006
why: Tracers and security agents use ld.so.preload, and so do rootkits.
table: startup
where: >-
  kind == "preload" && command != null && (foreign_program == null || foreign_program.matches("^/opt/[^/]+/|/liboneagentproc"))
identity: [path, text]
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {kind: preload, command: /opt/vendor/x.so, foreign_program: /opt/vendor/x.so}
passes: {kind: preload}
