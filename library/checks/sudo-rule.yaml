check: sudo-rule
title: A sudo rule comes from no package
severity: low
technique: T1548.003
why: It gives an account the rights of another.
table: accounts
where: >-
  kind == "sudo" && provenance != "packaged" && !path.endsWith("/90-cloud-init-users")
  && !header.matches('^(Defaults.*|root|%(sudo|wheel|admin)|.*_Alias)$')
inventory: true
remove: true
fires: {kind: sudo, path: /etc/sudoers, header: ann}
passes: {kind: sudo, path: /etc/sudoers, header: root}
