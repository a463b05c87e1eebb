check: key-of-root
title: An SSH key opens the account of root
severity: low
technique: T1098.004
why: Its holder is root without a password, and under no name.
table: ssh_keys
where: >-
  uid == 0 && !options.contains("command=")
  && (user == "root" || !coalesce(path, "").startsWith("/root/"))
remove: true
fires: {uid: 0, options: ""}
passes: {uid: 1000, options: ""}
