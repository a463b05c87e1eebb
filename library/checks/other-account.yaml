check: other-account
title: An account or a sudo rule is unusual
severity: medium
technique: T1136.001
why: Few hosts of this kind have it, or the baseline lacks it.
table: accounts
where: >-
  kind != "group" && expire != 1
only_if: [rare, new]
identity: [kind, username, groupname, groups, directory, shell, password_status, header, rule_details]
remove: true
fires: {kind: user}
passes: {kind: user, expire: 1}
