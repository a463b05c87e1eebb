check: key-in-odd-file
title: sshd trusts a key outside the usual file
severity: medium
technique: T1098.004
why: People who review keys look only at authorized_keys.
table: ssh_keys
where: >-
  !path.endsWith("/.ssh/authorized_keys") || options.contains("cert-authority")
remove: true
fires: {path: /root/.ssh/authorized_keys2}
passes: {path: /root/.ssh/authorized_keys, options: ""}
