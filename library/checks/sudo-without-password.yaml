check: sudo-without-password
title: sudo asks for no password
severity: medium
technique: T1548.003
why: Whoever runs code as this user is root.
table: accounts
where: >-
  kind == "sudo" && provenance != "packaged" && !path.endsWith("/90-cloud-init-users")
  && rule_details.matches(r'NOPASSWD|!authenticate|!tty_tickets|timestamp_(timeout *= *-|type *= *global)|env_keep.*LD_')
inventory: true
remove: true
fires: {kind: sudo, path: /etc/sudoers, rule_details: "ALL=(ALL) NOPASSWD: ALL"}
passes: {kind: sudo, path: /etc/sudoers, rule_details: ALL=(ALL) ALL}
