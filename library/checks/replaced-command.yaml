check: replaced-command
title: A diversion or an alternative replaces a package's command
severity: medium
technique: T1574
why: Whoever uses that name now runs a file from no package, and an upgrade does not undo that.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  replaces != null && !filename.matches(r'^(j[a-z]+|keytool|editor|vim?|node(js)?|np[mx]|pip3?|cc|c\+\+|gcc|g\+\+)$')
  && (type == "symlink" || filename.matches(r'^(sudo|su|sshd?|scp|passwd|login|ls|ps|top|ss|netstat|lsof|find|cat|grep|id|w|who|last|(ba|da)?sh|cron(tab)?|systemctl|dpkg|apt(-get)?)$'))
remove: false
advice: If nobody on your team did this, undo it with `dpkg-divert --remove` or `update-alternatives --auto`.
fires: {provenance: unowned, replaces: /usr/bin/ps.distrib, type: regular, filename: ps}
passes: {provenance: unowned, replaces: /usr/bin/certbot.distrib, type: regular, filename: certbot}
