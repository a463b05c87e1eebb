check: command-in-defaults
title: A file of settings starts a program
severity: medium
technique: T1037.004
why: Scripts read these files as shell code, with the rights of root.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.matches("^/etc/(default|sysconfig)/[^/]+$")
contains: >-
  ^[ \t]*(/\w|nohup |setsid |[^#\n]*[^&\n]&$)
remove: true
fires: {provenance: unowned, path: /etc/default/x, content: "/opt/x &"}
passes: {provenance: unowned, path: /etc/default/x, content: A=/opt/x}
