check: writable-system-file
title: Anybody can write to a part of the system
severity: high
technique: T1222.002
why: Any user can become root by changing it.
table: files
with: {equals: {traits: [setuid, setgid, capabilities, world_writable, immutable, append_only]}}
where: >-
  "world_writable" in traits && !mode.startsWith("1")
  && (path.matches(r'^/(boot|usr/(local/)?s?bin|usr/lib/systemd|root/\.ssh|var/spool/cron)(/|$)|^/(etc|usr/lib)$|^/usr/lib.*\.so\b')
  || path.matches(r'^/etc/(passwd|group|g?shadow|profile|bash|cron|sudoers|pam\.d|ssh|systemd/system|ld\.so|init\.d|rc\.local|environment|update-motd)'))
identity: [path, mode]
remove_traits: [world_writable]
on_host:
  - run: chmod go-w ${path}
advice: Review the content too.
fires: {traits: [world_writable], mode: "0666", path: /etc/passwd}
passes: {traits: [world_writable], mode: "0666", path: /tmp/a}
