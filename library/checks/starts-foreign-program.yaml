check: starts-foreign-program
title: A program from no package starts by itself
severity: low
technique: T1543
why: No package vouches for what this line runs.
table: startup
where: >-
  foreign_program != null && foreign_program != path && text != null && per_user == null && !(kind in ["ssh_key", "service_variable", "server_setting"])
  && provenance != "packaged" && copy_of == null && added != false
inventory: true
identity: [path, text]
remove: >-
  !text.contains("init=/")
fires: {foreign_program: /opt/x, path: /etc/a, text: /opt/x}
passes: {path: /etc/a, text: /bin/true}
