check: covered-process
title: A mount covers a process
severity: high
technique: T1564.013
why: "`ps` and `top` no longer show the process."
table: mounts
where: >-
  path.matches(r'^/proc/\d+(/|$)')
on_host:
  - when: path.matches(r'^/proc/\d+$')
    run: umount ${path} && kill -KILL ${path.split("/")[2]}
  - run: umount ${path}
fires: {path: /proc/4711}
passes: {path: /proc/sys}
