check: modified-security-setting
title: A setting of logs or of security differs from its package
severity: low
technique: T1562.001
why: A change here can blind the host, or weaken its logins.
table: package_changes
where: >-
  config && path.matches(r'^/etc/(audit/|rsyslog|systemd/journald|apparmor|selinux/config|security/|login\.defs|sudo\.conf|pam\.d/)')
inventory: true
fires: {config: true, path: /etc/audit/auditd.conf}
passes: {config: true, path: /etc/nginx/nginx.conf}
