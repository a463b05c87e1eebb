check: further-administrator
title: An account besides the first can become root
severity: low
technique: T1098.007
why: A new account in such a group is the plainest way to stay.
table: accounts
where: >-
  kind == "user" && expire != 1 && uid > 1000 && groups.exists(g, g in ["sudo", "wheel", "admin", "docker", "lxd"])
inventory: true
identity: [username, groups]
remove: true
fires: {kind: user, uid: 1001, groups: [sudo]}
passes: {kind: user, uid: 1001, groups: [users]}
