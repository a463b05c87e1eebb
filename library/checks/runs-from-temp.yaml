check: runs-from-temp
title: A program runs from a temporary folder
severity: high
technique: T1036
why: Anybody can write there, and no software is installed there.
table: processes
where: >-
  exe.matches('^/(tmp|var/tmp|dev|run/lock)/') || foreign_program.matches('^/(tmp|var/tmp|dev|run/lock)/')
remove: true
fires: {exe: /dev/shm/x}
passes: {exe: /usr/bin/sleep}
