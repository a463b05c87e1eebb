check: unowned-service
title: A systemd service comes from no package
severity: medium
technique: T1543.002
why: systemd starts it at boot or on demand, and can restart it.
table: startup
where: >-
  kind in ["systemd_unit", "systemd_link", "systemd_dropin"]
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
  && (command != null || text != null)
  && !path.matches(r'^/run/(user/\d+/)?systemd/generator|\.(scope|slice|mount)(\.d/.*)?$') && !coalesce(command, "").startsWith("/usr/bin/snap run ")
inventory: true
remove: true
fires: {kind: systemd_unit, path: /etc/systemd/system/x.service, command: sleep 9, provenance: unowned}
passes: {kind: systemd_unit, path: /etc/systemd/system/x.service, command: sleep 9, provenance: packaged}
