check: root-password-over-ssh
title: sshd takes root's password
severity: low
technique: T1556
why: Whoever guesses or steals that one password is root.
table: files
with: {paths: [/etc/ssh], depth: 2}
where: >-
  path.contains("/sshd_config") && provenance != "packaged"
contains: >-
  (?i)^\s*PermitRootLogin[ \t=]+yes
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {path: /etc/ssh/sshd_config, content: PermitRootLogin yes}
passes: {path: /etc/ssh/sshd_config, content: PermitRootLogin prohibit-password}
