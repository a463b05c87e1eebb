check: second-root
title: A second account has the number of root
severity: high
technique: T1136.001
why: It has all rights of root under another name.
table: accounts
where: >-
  kind == "user" && uid == 0 && username != "root"
remove: expire != 1
on_host:
  - run: userdel -f -- ${username}
fires: {kind: user, uid: 0, username: toor}
passes: {kind: user, uid: 0, username: root}
