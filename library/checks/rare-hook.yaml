check: rare-hook
title: A hook that few teams use runs a command
severity: low
technique: T1546
why: Package managers, mail, inetd, the kernel, SSH and a unit's drop-ins run such commands without anybody watching.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false && text != null
  && (kind in ["package_hook", "mail", "inetd", "device_hook", "kernel_helper", "sshrc"] || kind == "git" && text.matches("(?i)fsmonitor|askPass")
  || kind == "systemd_dropin" && text.matches("^Exec(Start(Pre|Post)|Stop|Condition)")
  || kind == "log_hook" && !path.startsWith("/etc/logrotate"))
  && !path.matches(r'/apt\.conf\.d/docker-clean$|/binfmt\.d/') && !(kind == "kernel_helper" && command.matches(r'^[^|]*core|^\|/bin/false'))
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {kind: package_hook, path: /etc/apt/apt.conf.d/9x, text: DPkg::Post-Invoke}
passes: {kind: log_hook, path: /etc/logrotate.d/a, text: kill 1}
