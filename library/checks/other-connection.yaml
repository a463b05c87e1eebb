check: other-connection
title: A program from no package has a connection
severity: low
technique: T1071
why: It belongs to another finding.
table: sockets
where: >-
  state in ["established", "syn_sent"] && protocol == "tcp" && port >= 32768 && provenance in ["unowned", "missing"]
only_if: [related]
inventory: true
identity: [exe, remote_port]
remove: true
fires: {state: established, protocol: tcp, port: 40000, provenance: unowned}
passes: {state: established, protocol: tcp, port: 40000, provenance: packaged}
