check: unowned-timer
title: A systemd timer comes from no package
severity: medium
technique: T1053.006
why: It starts a service on a schedule.
table: startup
where: >-
  kind == "systemd_timer"
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
inventory: true
remove: true
fires: {kind: systemd_timer, path: /etc/systemd/system/x.timer, provenance: unowned}
passes: {kind: systemd_timer, path: /etc/systemd/system/x.timer, provenance: packaged}
