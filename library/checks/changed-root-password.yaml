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
on_host:
  - run: passwd root
advice: Your new password is a change too, so accept the next check.
fires: {kind: user, username: root}
passes: {kind: user, username: ann}
