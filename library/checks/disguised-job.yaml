check: disguised-job
title: A job or a hook is made to be overlooked
severity: medium
technique: T1564.001
why: Its file has a name that `ls` leaves out, or its line has a character with which a terminal hides the command.
table: startup
where: >-
  text != null && provenance != "packaged"
  && (name.startsWith(".") && kind in ["cron", "udev", "modprobe", "package_hook"] || kind == "cron" && text.matches(r'[\r\x1b\x08].'))
identity: [path, text]
remove: >-
  kind == "cron" && !name.endsWith(".swp")
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {kind: cron, name: .x, text: a}
passes: {kind: cron, name: x, text: a}
