check: unit-requirement
title: A unit needs another one
severity: low
technique: T1543.002
why: It no longer starts once the other unit is disabled.
table: startup
where: >-
  kind == "service_variable" && text.matches(r'^\s*(Requires|Requisite|BindsTo)\s*=') && provenance != "packaged" && copy_of == null
only_if: [related]
identity: [path, text]
remove: true
fires: {kind: service_variable, provenance: unowned, text: Requires=helper.service}
passes: {kind: service_variable, provenance: packaged, text: Requires=dbus.socket}
