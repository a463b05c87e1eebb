check: unowned-udev-rule
title: A udev rule from no package runs a program
severity: low
technique: T1546.017
why: It runs as root when a device appears, and some appear at each boot.
table: startup
where: >-
  kind == "udev"
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
  && command != null
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {kind: udev, path: /etc/udev/rules.d/9x.rules, command: /bin/true, provenance: unowned}
passes: {kind: udev, path: /etc/udev/rules.d/9x.rules, command: /bin/true, provenance: packaged}
