check: unowned-shell-profile
title: A shell's profile comes from no package
severity: low
technique: T1546.004
why: It runs whenever a shell starts or ends.
table: startup
where: >-
  kind == "shell"
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
  && added == null && command != null
inventory: true
remove: true
fires: {kind: shell, path: /etc/profile.d/x.sh, command: sleep 1, provenance: unowned}
passes: {kind: shell, path: /etc/profile.d/x.sh, command: sleep 1, provenance: packaged}
