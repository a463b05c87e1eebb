check: traced-process
title: A process is being traced
severity: medium
technique: T1055.008
why: The tracer can read passwords from the process's memory, and change its code.
table: processes
where: >-
  tracer > 0
on_host:
  - when: name.matches("^(sshd|sudo|su$|login|passwd)")
    run: grep -q '^TracerPid:\s'${tracer}'$' /proc/${pid}/status && kill -KILL ${tracer}
fires: {tracer: 7, name: sshd}
passes: {pid: 7}
