check: privileged-group
title: A group that is as good as root has an unusual member
severity: medium
technique: T1098.007
why: Its members can read the disks or the passwords, or a service's account can become root.
table: accounts
where: >-
  kind == "user" && uid != 0 && expire != 1
  && groups.exists(g, g in ["root", "shadow", "disk", "kmem"] || g in ["sudo", "wheel", "admin", "docker", "lxd"] && (uid < 1000 || uid == 65534))
identity: [username, groups]
remove: true
advice: Take the account out of the group with `gpasswd -d`.
fires: {kind: user, uid: 33, groups: [sudo]}
passes: {kind: user, uid: 1000, groups: [sudo]}
