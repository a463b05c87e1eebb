check: covered-system-file
title: A mount covers a part of the system
severity: medium
technique: T1564.013
why: Programs see other content than the disk has.
table: mounts
where: >-
  path.matches(r'^/(etc/|(usr/)?s?bin|usr/lib/|var/log/|var/spool/cron|root/)') && (root != "/" || device in ["tmpfs", "none"])
  && !root.endsWith(path) && !path.matches(r'^/etc/(hosts|hostname|resolv\.conf|machine-id)$') && !root.startsWith("/systemd/inaccessible")
on_host:
  - when: path.matches(r'^/((usr/)?(s?bin|lib)|var/spool/cron|etc/(passwd|shadow|ld\.so|cron|pam|sudoers))')
    run: umount -l ${path}
fires: {path: /usr/bin/ps, root: /tmp/x}
passes: {path: /var/log/audit, root: /, device: /dev/sda3}
