check: trusted-hosts
title: Other hosts may log in without a password
severity: medium
technique: T1021
why: These files are from a time before keys, and few people look at them.
table: startup
where: >-
  kind == "account" && path.matches(r'(hosts\.equiv|/\.[rs]hosts|/\.k5login)$') && provenance != "packaged"
remove: >-
  !path.endsWith("/.k5login")
fires: {kind: account, path: /root/.rhosts}
passes: {kind: account, path: /etc/passwd}
