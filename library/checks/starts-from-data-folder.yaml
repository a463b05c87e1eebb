check: starts-from-data-folder
title: A program in a folder for data or settings starts by itself
severity: medium
technique: T1036.005
why: Software is rarely installed in such places.
table: startup
where: >-
  foreign_program != null && foreign_program != path && text != null && !(kind in ["shell", "sourced"]) && provenance != "packaged" && copy_of == null && added != false
  && foreign_program.matches(r'^/(root|home/[^/]+)/\.(config|cache|local/(share|state|lib)|gnupg|fonts)(/[^/]+){1,2}$|^/(run|boot|var/(log|cache|spool|mail|backups)|usr/share/(fonts|man|doc|locale|icons))/')
identity: [path, text]
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {kind: cron, path: /etc/a, text: x, foreign_program: /home/ann/.config/x/run}
passes: {kind: cron, path: /etc/a, text: x, foreign_program: /home/ann/.local/bin/x}
