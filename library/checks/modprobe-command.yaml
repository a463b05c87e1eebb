check: modprobe-command
title: Loading a kernel module runs a command
severity: medium
technique: T1547.006
why: The command runs as root whenever something asks for the module.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind == "modprobe" && !command.matches(r'^(/usr)?/bin/(true|false)$')
  && !command.matches(r'^(/usr)?/sbin/modprobe [^;&|]*$')
identity: [path, text]
doubtful: size(behaviour) == 0
remove: true
fires: {kind: modprobe, command: sleep 1}
passes: {kind: modprobe, command: /bin/false}
