check: fake-system-unit
title: A unit from no package has the name of a part of the system
severity: medium
technique: T1036.004
why: In a list of services it looks like one of those that every host has.
table: startup
where: >-
  kind in ["systemd_unit", "systemd_timer"] && provenance == "unowned" && target == null && copy_of == null && text != null && !path.startsWith("/run/")
  && name.matches(r'^(\.|systemd-|dbus-|udev|polkit-|kworker|kthread|rsyslog-|syslogd|crond?-|NetworkManager-|networkd|getty-|apt-daily|kernel-)')
# The real unit lies there too, if it was installed by hand.
doubtful: path.startsWith("/usr/")
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {kind: systemd_unit, provenance: unowned, path: /etc/a, text: x, name: systemd-helper.service}
passes: {kind: systemd_unit, provenance: unowned, path: /etc/a, text: x, name: shop.service}
