check: service-account-login
title: A service's account can log in
severity: medium
technique: T1078.003
why: Such accounts have no password and no shell, and nobody watches them.
table: accounts
# Many packages give their own accounts a shell. Without a password or a key, nobody can log in with it.
where: >-
  kind == "user" && expire != 1 && uid > 0 && (uid < 1000 || uid == 65534)
  && (password_status == "active" || !shell.matches('^(/usr)?/s?bin/(nologin|false|true|sync|halt|shutdown|git-shell)$')
  && (uid < 100 && username != "postgres" || uid == 65534 || username in ["nginx", "sshd", "_apt", "messagebus"]))
remove: >-
  username in ["www-data", "apache", "nginx", "nobody", "daemon", "bin", "sys", "sync", "games", "man", "lp", "mail", "news", "uucp", "proxy", "list", "irc", "sshd", "_apt", "messagebus"]
advice: If your team logs in as this account, dismiss the finding.
fires: {kind: user, uid: 33, username: www-data, shell: /bin/sh}
passes: {kind: user, uid: 33, username: www-data, shell: /usr/sbin/nologin}
