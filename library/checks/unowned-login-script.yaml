check: unowned-login-script
title: A script from no package runs at login
severity: medium
technique: T1037
why: It runs whenever somebody logs in.
table: startup
where: >-
  kind in ["motd", "sshrc"]
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
inventory: true
remove: true
fires: {kind: motd, path: /etc/update-motd.d/9x, provenance: unowned}
passes: {kind: motd, path: /etc/update-motd.d/9x, provenance: packaged}
