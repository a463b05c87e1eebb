check: changed-root-password
title: root's password was changed
severity: medium
technique: T1098
why: The baseline has another day of its last change.
table: accounts
where: >-
  kind == "user" && username == "root"
only_if: [new]
identity: [username, last_change]
fires: {kind: user, username: root}
passes: {kind: user, username: ann}
