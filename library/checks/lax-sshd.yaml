check: lax-sshd
title: sshd is set to let more in
severity: medium
technique: T1556
why: It takes an empty password, or lets users set its variables.
table: files
with: {paths: [/etc/ssh], depth: 2}
where: >-
  path.contains("/sshd_config") && provenance != "packaged"
contains: >-
  (?i)^\s*Permit(EmptyPasswords|UserEnvironment)[ \t=]+yes
remove: true
on_host:
  - run: sed -i -E '/^\s*Permit(EmptyPasswords|UserEnvironment)[ \t=]+yes/Id' ${path}
advice: A running sshd keeps the setting until `systemctl reload sshd`. Keep a session of root open until a new login has worked.
fires: {path: /etc/ssh/sshd_config, content: PermitEmptyPasswords yes}
passes: {path: /etc/ssh/sshd_config, content: "#PermitEmptyPasswords yes"}
