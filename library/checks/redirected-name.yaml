check: redirected-name
title: /etc/hosts blocks a name, or redirects one of updates or of security
severity: medium
technique: T1565.001
why: It can cut the host off from updates, or feed it false ones.
table: network
where: >-
  kind == "host" && hostnames.exists(name, address in ["0.0.0.0", "::"] && name.contains(".") ||
  name.matches(r'(debian|ubuntu|redhat|fedoraproject|suse|github|pypi|npmjs|docker|virustotal|clamav|crowdstrike|microsoft|google)\.(com|org|net|io)$'))
remove: true
fires: {kind: host, hostnames: [security.debian.org]}
passes: {kind: host, hostnames: [localhost]}
