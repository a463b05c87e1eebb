check: foreign-listener
title: A script or a program from no package has an open port
severity: low
technique: T1571
why: No package vouches for what answers there.
table: sockets
where: >-
  state == "listen" && (protocol == "tcp" || protocol == "udp" && port < 32768)
  && (provenance in ["unowned", "modified", "missing"] || exe.matches(r'/(python|perl|ruby|php)[\d.]*$'))
inventory: true
remove: true
fires: {state: listen, protocol: tcp, provenance: unowned}
passes: {state: listen, protocol: tcp, provenance: packaged, exe: /usr/sbin/sshd}
