check: unowned-autostart
title: A desktop or D-Bus starts something from no package
severity: low
technique: T1547.013
why: It runs when a session begins, or when a program asks for its name.
table: startup
where: >-
  kind in ["autostart", "desktop", "dbus"]
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {kind: autostart, path: /etc/xdg/autostart/x.desktop, provenance: unowned}
passes: {kind: autostart, path: /etc/xdg/autostart/x.desktop, provenance: packaged}
