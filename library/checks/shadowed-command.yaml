check: shadowed-command
title: A file takes the place of a system command
severity: medium
technique: T1574.007
why: Its folder comes first in PATH.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.matches('^/(usr/local|root|home)/(.*/)?s?bin/(sudo|su|sshd?|scp|passwd|ls|ps|top|ss|netstat|lsof|find|cat|grep|id|w|who(ami)?|last|(ba)?sh|crontab|systemctl)$')
remove: true
fires: {provenance: unowned, path: /usr/local/bin/sudo}
passes: {provenance: unowned, path: /usr/local/bin/app}
