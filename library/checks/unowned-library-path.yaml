check: unowned-library-path
title: A folder of libraries was added
severity: medium
technique: T1574.006
why: A library there can take the place of one of the system.
table: startup
where: >-
  kind == "library_path"
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
inventory: true
remove: true
fires: {kind: library_path, path: /etc/ld.so.conf.d/x.conf, provenance: unowned}
passes: {kind: library_path, path: /etc/ld.so.conf.d/x.conf, provenance: packaged}
