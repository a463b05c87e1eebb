check: weakened-defence
title: A setting switches a defence off
severity: low
technique: T1562.001
why: It discards logs, or installs packages without a signature.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.matches(r'^/etc/(audit/rules\.d|rsyslog\.d|systemd/journald\.conf\.d|apt/(sources\.list|apt\.conf)|yum\.repos\.d|selinux/config)')
contains: >-
  ^(-e 0|Storage=none|SELINUX=disabled|gpgcheck=0|Trusted: yes|deb .*trusted=yes|\S*AllowUnauthenticated "(true|1)|(\*|auth\S*)\.\*\s+(stop|~|/dev/null))
on_host:
  - when: path.matches("^/etc/(audit|rsyslog|systemd)")
    run: >-
      sed -i -E 's,^(-e 0|Storage=none|(\*|auth\S*)\.\*\s+(stop|~|/dev/null)),# &,' ${path}
advice: A service keeps the setting until it restarts. If your team chose it, dismiss the finding.
fires: {provenance: unowned, path: /etc/audit/rules.d/x.rules, content: "-e 0"}
passes: {provenance: unowned, path: /etc/audit/rules.d/x.rules, content: "-e 2"}
