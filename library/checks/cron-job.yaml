check: cron-job
title: A cron job comes from no package
severity: medium
technique: T1053.003
why: Cron is the most common way to bring an implant back.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind in ["cron", "anacron"] && command != null && !command.matches(r'run-parts (--report )?/etc/cron\.\w+[ ;)}]*$')
inventory: true
identity: [path, text]
remove: true
fires: {kind: cron, command: sleep 1, provenance: unowned}
passes: {kind: cron, command: sleep 1, provenance: packaged}
