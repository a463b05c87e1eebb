check: shell-on-socket
title: A shell holds a network connection
severity: high
technique: T1059.004
why: This is what a reverse shell or a bind shell looks like.
table: sockets
# A script also inherits the sockets of the server that starts it.
where: >-
  protocol in ["tcp", "udp"] && (exe.matches('/(a|ba|da|m?k|z|t?c|fi)?sh$') || exe.endsWith("/busybox") && name in ["sh", "ash"])
  && (fd <= 2 || state == "established" && fd <= 9)
identity: [exe, remote_address]
remove: true
fires: {protocol: tcp, fd: 0, exe: /usr/bin/bash}
passes: {protocol: unix, exe: /usr/bin/bash}
