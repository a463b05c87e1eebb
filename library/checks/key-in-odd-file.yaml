check: key-in-odd-file
title: sshd trusts a key outside the usual file
severity: medium
technique: T1098.004
why: People who review keys look only at authorized_keys.
table: ssh_keys
where: >-
  !path.endsWith("/.ssh/authorized_keys") || options.contains("cert-authority")
identity: [path, options]
remove: >-
  path.matches(r'^/(tmp|var/tmp|dev|run/shm|(run|var|var/run)/lock)/|/\.[^/]*$')
advice: Review each key of this file. If all are yours, dismiss the finding.
fires: {path: /var/tmp/keys}
passes: {path: /root/.ssh/authorized_keys, options: ""}
