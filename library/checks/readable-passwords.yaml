check: readable-passwords
title: The hashes of passwords are open to users
severity: high
technique: T1003.008
why: They can be cracked, or replaced.
table: files
with: {paths: [/etc/shadow, /etc/shadow-, /etc/gshadow, /etc/gshadow-]}
where: >-
  uid != 0 || !mode.endsWith("0")
identity: [path, mode, uid]
# Each change of an account copies the mode to the backup, `shadow-`.
on_host:
  - run: chown -h root ${path}* && chmod g-w,o= ${path}*
advice: Change the passwords afterwards.
fires: {uid: 0, mode: "0644"}
passes: {uid: 0, mode: "0640"}
