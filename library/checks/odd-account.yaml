check: odd-account
title: An account has an odd home, an odd shell or the group of root
severity: medium
technique: T1136.001
why: Tools for administrators do not make such accounts.
table: accounts
where: >-
  kind == "user" && expire != 1
  && (directory.matches(r'^/(tmp|var/tmp|dev/(shm|mqueue)|run/shm|(run|var|var/run)/lock)\b|/\.[^/]') || username.startsWith(".")
  || gid == 0 && uid >= 100 || !shell.matches(r'^((/usr(/local)?)?/s?bin/[\w-]+)?$')
  || uid >= 1000 && !directory.matches("home|/u(ser)?s?/") && groups.exists(g, g in ["sudo", "wheel", "admin"]))
remove: >-
  directory.matches(r'^/(var/tmp|dev/(shm|mqueue)|run/shm|(run|var|var/run)/lock)\b|^/tmp/|/\.[^/]') || username.startsWith(".")
on_host:
  - when: username == "root"
    run: sed -i -E 's#^(root(:[^:]*){4}):.*#\1:/root:/bin/bash#' /etc/passwd
advice: If the account is yours, dismiss the finding.
fires: {kind: user, directory: /dev/shm/x}
passes: {kind: user, username: ann, directory: /home/ann, uid: 1000, gid: 1000, shell: /bin/sh, groups: [sudo]}
