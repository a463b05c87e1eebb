check: masked-defence
title: A service that logs or protects is masked
severity: medium
technique: T1562.001
why: It cannot start, so nothing records or stops an intruder.
table: startup
where: >-
  target == "/dev/null" && provenance != "packaged"
  && name.matches(r'^(auditd|rsyslog|syslog-ng|systemd-journald|apparmor|fail2ban|falco|osqueryd|wazuh-agent)\.service$')
remove: true
fires: {target: /dev/null, name: auditd.service}
passes: {target: /dev/null, name: cups.service}
