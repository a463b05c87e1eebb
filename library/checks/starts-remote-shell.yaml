check: starts-remote-shell
title: A shell for a remote party starts by itself
severity: high
technique: T1059.004
why: The command ties a shell to a network connection.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && text.matches(r'/dev/(tcp|udp)/|\b(nc|ncat|netcat)\b.* (-[a-z]*[ec]|--(sh-)?exec) |\bsocat\b.*(?i:exec|system):|\bmkfifo\b.*\b(nc|ncat|openssl|telnet)\b|\bpty\.spawn|\bfsockopen\b|(?i:socket).*(dup2|/bin/(ba)?sh)')
identity: [path, text]
remove: true
fires: {text: "nc 192.0.2.1 9 -e /bin/sh"}
passes: {text: "nc -z db 5432"}
