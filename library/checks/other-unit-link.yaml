check: other-unit-link
title: A link enables a unit
severity: low
technique: T1543.002
why: It belongs to another finding.
table: startup
where: >-
  kind == "systemd_link" && provenance == "unowned" && copy_of == null && !path.startsWith("/run/")
only_if: [related]
inventory: true
remove: true
fires: {kind: systemd_link, path: /etc/x, provenance: unowned}
passes: {kind: systemd_link, path: /etc/x, provenance: packaged}
