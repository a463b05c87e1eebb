check: covered-process
title: A mount covers a process
severity: high
technique: T1564.013
why: "`ps` and `top` no longer show the process."
table: mounts
where: >-
  path.matches(r'^/proc/\d+(/|$)')
advice: On the host, run `umount ${path}`. Then check again.
fires: {path: /proc/4711}
passes: {path: /proc/sys}
