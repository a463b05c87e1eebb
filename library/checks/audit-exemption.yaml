check: audit-exemption
title: An audit rule keeps commands out of the log
severity: low
technique: T1562.012
why: The programs that it covers start without a record.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.startsWith("/etc/audit/rules.d/")
contains: >-
  ^-[aA] +((never,exit|exit,never)\b.*-S +\S*\b(execve|all)\b|(never,task|task,never) +-F|\S*exclude\b.*msgtype=(EXECVE|SYSCALL))
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {provenance: unowned, path: /etc/audit/rules.d/a.rules, content: "-a never,task -F auid=1001"}
passes: {provenance: unowned, path: /etc/audit/rules.d/a.rules, content: "-a always,exit -S execve"}
