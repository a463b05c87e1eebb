check: debug-shell
title: systemd's debug shell is enabled
severity: high
technique: T1543.002
why: It gives root to anybody at the console.
table: startup
where: >-
  kind == "systemd_link" && name == "debug-shell.service"
remove: true
fires: {kind: systemd_link, name: debug-shell.service}
passes: {kind: systemd_unit, name: debug-shell.service}
