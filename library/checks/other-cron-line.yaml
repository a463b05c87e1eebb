check: other-cron-line
title: A crontab has an unusual line
severity: medium
technique: T1053.003
why: Few hosts of this kind have it, or the baseline lacks it.
table: startup
where: >-
  kind == "cron" && text != null
only_if: [rare, new]
identity: [path, text]
remove: true
fires: {kind: cron, text: SHELL=/opt/x}
passes: {kind: cron}
