check: key-of-service-account
title: A service's account has an SSH key
severity: medium
technique: T1098.004
why: Nobody expects a login as this account.
table: ssh_keys
where: >-
  uid > 0 && (uid < 1000 || uid == 65534) && !(user in ["git", "postgres", "jenkins", "gitlab-runner"])
# Deployments log in as the account that owns the site.
doubtful: >-
  user in ["www-data", "apache", "nginx"]
remove: >-
  user in ["www-data", "apache", "nginx", "nobody", "daemon", "bin", "sys", "sync", "games", "man", "lp", "mail", "news", "uucp", "proxy", "list", "irc", "sshd", "_apt", "messagebus"]
advice: If the key is yours, dismiss the finding.
fires: {uid: 33, user: www-data}
passes: {uid: 1000, user: ann}
