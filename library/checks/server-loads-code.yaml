check: server-loads-code
title: A server loads code from no package
severity: low
technique: T1505
why: A module sees every request, and can answer secret ones.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind in ["server_module", "server_setting"] && foreign_program != null
identity: [path, text]
remove: false
advice: If nobody on your team built this module, delete the line and restart the server. Otherwise dismiss the finding.
fires: {kind: server_module, foreign_program: /opt/x.so}
passes: {kind: server_module, text: extension=curl}
