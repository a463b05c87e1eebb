check: socket-as-terminal
title: A network connection is a program's input or output
severity: medium
technique: T1059
why: Except under inetd, that is a command of a remote shell.
table: sockets
where: >-
  protocol == "tcp" && state == "established" && fd <= 2 && exe.matches('^/usr/bin/')
identity: [exe, remote_address]
remove: true
fires: {protocol: tcp, state: established, fd: 0, exe: /usr/bin/perl}
passes: {protocol: tcp, state: established, fd: 5, exe: /usr/bin/perl}
