check: server-loads-code
title: A server loads code from no package
severity: medium
technique: T1505
why: A module sees every request, and can answer secret ones.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind == "server_module" && (foreign_program != null || text.matches(r'auto_(pre|ap)pend_file\s*=\s*\S'))
identity: [path, text]
remove: true
advice: The server keeps the code until it restarts.
fires: {kind: server_module, foreign_program: /opt/x.so}
passes: {kind: server_module, text: extension=curl}
