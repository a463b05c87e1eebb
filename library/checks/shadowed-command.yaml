check: shadowed-command
title: A file takes the place of a system command
severity: medium
technique: T1574.007
why: Its folder comes first in PATH.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.matches('^/(usr/local|(root|home/[^/]+)(/[.]local)?)/s?bin/(sudo|su|sshd?|scp|passwd|ls|ps|top|ss|netstat|lsof|find|cat|grep|id|w|who(ami)?|last|(ba)?sh|crontab|systemctl)$')
remove: >-
  type == "regular" && size < 65536
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {provenance: unowned, type: regular, size: 9, path: /usr/local/bin/sudo}
passes: {provenance: unowned, path: /usr/local/bin/app}
