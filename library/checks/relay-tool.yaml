check: relay-tool
title: netcat or a tool like it holds a port or a connection
severity: medium
technique: T1095
why: Such tools carry shells and files, and few services need them.
table: sockets
# Small images have no other programs than those of BusyBox.
where: >-
  protocol in ["tcp", "udp"] && exe.matches(r'/(nc(\.\w+)?|ncat|netcat|socat1?|busybox|telnet|openssl|[gm]?awk)$')
  && !(container_name != null && exe.endsWith("/busybox") && name in ["httpd", "wget", "nslookup", "ntpd", "syslogd"])
identity: [exe, state, remote_address]
remove: >-
  exe.matches(r'/(nc(\.\w+)?|ncat|netcat|[gm]?awk)$')
advice: If nobody on your team started it, end the process.
fires: {protocol: tcp, exe: /usr/bin/nc.openbsd}
passes: {protocol: tcp, exe: /usr/sbin/nginx}
