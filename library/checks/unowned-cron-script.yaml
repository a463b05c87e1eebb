check: unowned-cron-script
title: A periodic script comes from no package
severity: medium
technique: T1053.003
why: Cron runs all that is in this folder as root.
table: startup
where: >-
  kind in ["cron_script", "incron"]
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
inventory: true
remove: true
fires: {kind: cron_script, path: /etc/cron.daily/x, provenance: unowned}
passes: {kind: cron_script, path: /etc/cron.daily/x, provenance: packaged}
