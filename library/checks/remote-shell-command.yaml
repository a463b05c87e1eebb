check: remote-shell-command
title: A process offers a shell to a remote party
severity: high
technique: T1059.004
why: Its command ties a shell to a network connection.
table: processes
where: >-
  cmdline.matches(r'/dev/(tcp|udp)/|\b(nc|ncat|netcat)\b.* (-[a-z]*[ec]|--(sh-)?exec) |\bsocat\b.*(?i:exec|system):|\bmkfifo\b.*\b(nc|ncat|openssl|telnet)\b|\bpty\.spawn|\bfsockopen\b|(?i:socket).*(dup2|/bin/(ba)?sh)')
remove: true
fires: {cmdline: nc 192.0.2.1 9 -e /bin/sh}
passes: {cmdline: nc -z db 5432}
