check: key-of-root
title: SSH keys open the account of root
severity: low
technique: T1098.004
why: Its holder is root without a password, and under no name.
table: ssh_keys
where: >-
  uid == 0 && !options.contains("command=")
  && (user == "root" || !coalesce(path, "").startsWith("/root/"))
identity: [user, path]
remove: false
advice: Review each key of this file. If all are yours, dismiss the finding.
fires: {uid: 0, options: ""}
passes: {uid: 1000, options: ""}
