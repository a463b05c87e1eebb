check: lax-sshd
title: sshd is set to let more in
severity: medium
technique: T1556
why: It takes a password for root or an empty one, or lets users set its variables.
table: files
with: {paths: [/etc/ssh], depth: 2}
where: >-
  path.contains("/sshd_config") && provenance != "packaged"
contains: >-
  (?i)^\s*Permit(RootLogin|EmptyPasswords|UserEnvironment)[ \t=]+yes
remove: true
advice: Correct the setting on the host, and reload sshd.
fires: {path: /etc/ssh/sshd_config, content: PermitRootLogin yes}
passes: {path: /etc/ssh/sshd_config, content: "#PermitRootLogin yes"}
