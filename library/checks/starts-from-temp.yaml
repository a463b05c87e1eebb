check: starts-from-temp
title: A program in a temporary folder starts by itself
severity: high
technique: T1036
why: Anybody can write there, and no software is installed there.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && (foreign_program.matches('^/(tmp|var/tmp|dev|run/lock)/')
  || command.matches(r'(^[-@+!]*|[;&|]\s*|\b(nohup|setsid|exec|source|(ba|da)?sh( -c)?) +.?)/(tmp|var/tmp|dev/shm|run/shm)/'))
identity: [path, text]
remove: true
fires: {command: /dev/shm/.x}
passes: {command: "find /tmp/cache -delete > /tmp/log"}
