check: unowned-systemd-hook
title: A generator or hook of systemd comes from no package
severity: medium
technique: T1543.002
why: It runs as root at boot or shutdown, and no list of services shows it.
table: startup
where: >-
  kind in ["systemd_generator", "systemd_hook"]
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {kind: systemd_generator, path: /etc/systemd/system-generators/x, provenance: unowned}
passes: {kind: systemd_generator, path: /etc/systemd/system-generators/x, provenance: packaged}
