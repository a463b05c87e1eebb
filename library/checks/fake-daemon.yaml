check: fake-daemon
title: A program poses as a daemon of the system
severity: medium
technique: T1036.005
why: It gives itself the name of a daemon, and is another program.
table: processes
where: >-
  exe != "" && cmdline.matches(r'^(\S*/)?(sshd|crond?|atd|r?syslogd|auditd|dbus-daemon|agetty|nginx|apache2|httpd|systemd[\w-]*)(:| |$)')
  && (provenance == "unowned" && !exe.matches('/(nginx|httpd)$') || !exe.matches('ssh|cron|atd|syslog|audit|dbus|getty|nginx|apache|httpd|systemd|udev|busybox'))
remove: >-
  !exe.matches('/(sshd|crond?|rsyslogd|apache2)[^/]*$')
fires: {cmdline: /usr/sbin/sshd -D, exe: /usr/bin/sleep}
passes: {cmdline: /usr/sbin/sshd -D, exe: /usr/sbin/sshd}
