check: privileged-group
title: A group that is as good as root has an unusual member
severity: medium
technique: T1098.007
why: Its members can read the disks or the passwords, or a service's account can become root.
table: accounts
# A disabled account keeps its groups, and its services still run.
where: >-
  kind == "user" && uid != 0 && (expire != 1 || uid < 1000 || uid == 65534)
  && groups.exists(g, g in ["root", "shadow", "disk", "kmem"] || (uid < 1000 || uid == 65534)
  && (g in ["sudo", "wheel", "admin"] || g in ["docker", "lxd"] && username in ["www-data", "apache", "nginx", "nobody"]))
identity: [username, groups]
on_host:
  - when: username in ["www-data", "apache", "nginx", "nobody", "daemon", "bin", "sys", "sync", "games", "man", "lp", "mail", "news", "uucp", "proxy", "list", "irc", "sshd", "_apt", "messagebus"]
    run: for group in ${groups.filter(g, g in ["root", "shadow", "disk", "kmem"]
      || g in ["sudo", "wheel", "admin", "docker", "lxd"] && (uid < 1000 || uid == 65534))}; do gpasswd --delete=${username} "$group"; done
advice: The account's processes keep these groups until they end.
fires: {kind: user, username: www-data, uid: 33, expire: 1, groups: [sudo]}
passes: {kind: user, uid: 1000, groups: [sudo]}
