check: hook-command
title: A hook that no package ships runs a command
severity: medium
technique: T1546
why: Package managers, Git, mail, logs and the network run such commands without anybody watching.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind in ["package_hook", "git", "mail", "log_hook", "network_hook", "inetd", "device_hook", "kernel_helper"]
  && text != null && !path.endsWith("/apt.conf.d/docker-clean") && !(kind == "git" && command.matches(r'^\w+$'))
inventory: true
identity: [path, text]
remove: true
fires: {kind: package_hook, path: /etc/apt/apt.conf.d/9x, text: DPkg::Post-Invoke}
passes: {kind: log_hook, path: /etc/logrotate.d/a, text: kill 1, provenance: packaged}
