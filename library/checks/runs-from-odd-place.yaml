check: runs-from-odd-place
title: A program runs from a hidden folder, or from one for data
severity: medium
technique: T1564.001
why: Software is not installed in such places.
table: processes
where: >-
  [provenance == "unowned" ? exe : "", coalesce(foreign_program, "")].exists(path,
  path.matches(r'/\.|\s$|^/(etc|boot|run|var/(log|spool|cache|mail|backups)|usr/share)/')
  && !path.matches(r'/\.(venv|local/bin|cargo|rustup|nvm|pyenv|rbenv|vscode-server)/'))
remove: true
fires: {provenance: unowned, exe: /opt/.x/x}
passes: {provenance: unowned, exe: /opt/app/app}
