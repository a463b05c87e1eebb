check: starts-impostor
title: A program that poses as a part of the system starts by itself
severity: medium
technique: T1036.005
why: It has the name or the place of a system program, and comes from no package.
table: startup
where: >-
  "runs_impostor" in behaviour
identity: [path, text]
# The real program has that name too, if it was installed by hand.
doubtful: >-
  foreign_program.matches(r'^/(usr/(local/)?)?(etc/init\.d|s?bin|lib\w*)(/[^./][^/]*)+$') && !foreign_program.matches(r'/(k(worker|thread|softirq|swapd)|\[)')
remove: >-
  !foreign_program.matches(r'^/(usr/local|opt)/.*/(sshd|systemd|dbus|rsyslog|cron)[^/]*$')
fires: {foreign_program: /usr/bin/systemd-x, behaviour: [runs_impostor]}
passes: {behaviour: [detaches]}
