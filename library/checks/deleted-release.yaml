check: deleted-release
title: A program runs whose folder was cleaned up
severity: low
technique: T1070.004
why: A release or a build removes old programs that still run, and an implant deletes its own file.
table: processes
where: >-
  on_disk == false && provenance == "missing" && !in_memory
  && exe.matches(r'^/(opt|srv|snap|usr/local|var/lib|home|root|tmp/[^./][^/]*)/[^/]+/[^.]')
remove: false
advice: If it is your own program, restart it.
fires: {on_disk: false, in_memory: false, provenance: missing, exe: /opt/shop/releases/1/shop}
passes: {on_disk: false, in_memory: false, provenance: missing, exe: /tmp/x}
