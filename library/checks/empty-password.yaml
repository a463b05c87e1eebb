check: empty-password
title: An account needs no password
severity: high
technique: T1098
why: Anybody who can reach a login prompt or `su` gets in.
table: accounts
where: >-
  kind == "user" && expire != 1 && password_status == "empty"
remove: true
on_host:
  - run: passwd -l -- ${username}
fires: {kind: user, password_status: empty}
passes: {kind: user, password_status: locked}
