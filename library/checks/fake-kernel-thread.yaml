check: fake-kernel-thread
title: A program poses as a thread of the kernel
severity: high
technique: T1036.004
why: Real threads of the kernel have no program.
table: processes
where: >-
  exe != "" && (cmdline.matches(r'^\[[\w/:.+-]+\]') || name.matches(r'^\[?(kworker|kthreadd|ksoftirqd|kswapd|rcu_|migration/)'))
remove: true
fires: {exe: /opt/x, cmdline: "[kworker/0:2]"}
passes: {exe: "", cmdline: "", name: kworker/0}
