check: sudo-for-service
title: A service, or everybody, can become root with sudo
severity: medium
technique: T1548.003
why: The rule needs no password, and is for an account that no person uses. Or it switches the checks of sudo off.
table: accounts
where: >-
  kind == "sudo" && provenance != "packaged"
  && ("grants_access" in behaviour || rule_details.matches(r'!authenticate|!tty_tickets|timestamp_(timeout *= *-|type *= *global)|env_keep.*LD_'))
remove: >-
  coalesce(username, "") in ["ALL", "www-data", "apache", "nginx", "nobody"] || rule_details.contains("LD_")
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {kind: sudo, path: /etc/sudoers, username: www-data, behaviour: [grants_access]}
passes: {kind: sudo, path: /etc/sudoers, rule_details: "ALL=(ALL) NOPASSWD: ALL", behaviour: []}
