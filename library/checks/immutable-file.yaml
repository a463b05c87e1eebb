check: immutable-file
title: A file cannot be changed, even by root
severity: medium
technique: T1222.002
why: Implants protect their files this way.
table: files
with: {equals: {traits: [setuid, setgid, capabilities, world_writable, immutable, append_only]}}
where: >-
  ("immutable" in traits || "append_only" in traits && !path.matches("^/var/log/|history$")) && path != "/etc/resolv.conf"
identity: [path, traits]
remove_traits: [immutable, append_only]
on_host:
  - run: chattr -ia ${path}
fires: {traits: [immutable], path: /etc/cron.d/x}
passes: {traits: [append_only], path: /var/log/a}
