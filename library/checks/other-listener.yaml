check: other-listener
title: An unusual port is open
severity: medium
technique: T1571
why: Few hosts of this kind have it, or the baseline lacks it.
table: sockets
where: >-
  state == "listen" && (protocol == "tcp" || protocol == "udp" && port < 32768) && exe != ""
  && !(provenance == "packaged" && port >= 32768 && (address in ["127.0.0.1", "::1"] || exe.contains("/rpc.")))
only_if: [rare, new, related]
remove: true
on_host:
  - when: pid == 1
    run: systemctl list-sockets --full --no-legend | awk '$1 ~ /:'${port}'$/ {print $2}' | xargs -r systemctl disable --now --
fires: {state: listen, protocol: tcp, port: 2222, exe: /usr/sbin/sshd}
passes: {state: established, protocol: tcp}
