check: unowned-boot-script
title: A script from no package runs at boot
severity: low
technique: T1037.004
why: It runs as root when the host starts, or when its boot files are built.
table: startup
where: >-
  kind in ["rc", "init", "boot"]
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
  && command != null && command != "exit 0"
  && target == null && !path.startsWith("/var/lib/cloud/")
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {kind: rc, path: /etc/rc.local, command: sleep 1, provenance: unowned}
passes: {kind: rc, path: /etc/rc.local, command: sleep 1, provenance: packaged}
