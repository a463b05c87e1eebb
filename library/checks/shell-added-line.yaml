check: shell-added-line
title: A line was added to a shell's stock profile
severity: low
technique: T1546.004
why: It runs whenever a shell starts or ends.
table: startup
where: >-
  kind == "shell" && added == true
inventory: true
identity: [path, text]
remove: true
fires: {kind: shell, added: true}
passes: {kind: shell, added: false}
