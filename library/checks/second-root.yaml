check: second-root
title: A second account has the number of root
severity: high
technique: T1136.001
why: It has all rights of root under another name.
table: accounts
where: >-
  kind == "user" && expire != 1 && uid == 0 && username != "root"
remove: true
fires: {kind: user, uid: 0, username: toor}
passes: {kind: user, uid: 0, username: root}
