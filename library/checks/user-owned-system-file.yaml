check: user-owned-system-file
title: A user or a group can write to a part of the system
severity: medium
technique: T1222.002
why: That user can become root by changing it.
table: files
with: {paths: [/etc, /usr/bin, /usr/sbin, /usr/lib/systemd], depth: 128}
# In a user namespace, 65534 stands for root outside. Programs such as `at` are setuid to an account of their own.
where: >-
  (!(uid in [0, 65534]) || gid != 0 && mode.matches("[2367].$")) && type in ["regular", "directory"] && mode.startsWith("0")
  && path.matches(r'^/usr/|^/etc/(passwd|group|g?shadow|profile|bash|cron|sudoers|pam\.d|ssh/|systemd/system|ld\.so|init\.d|rc\.local|environment)')
identity: [path, mode, uid, gid]
on_host:
  - run: chown -h root ${path} && chmod g-w ${path}
advice: Review the content too.
fires: {uid: 1000, gid: 0, type: regular, mode: "0644", path: /etc/passwd}
passes: {uid: 0, gid: 42, type: regular, mode: "0640", path: /etc/shadow}
