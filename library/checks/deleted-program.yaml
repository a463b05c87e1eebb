check: deleted-program
title: A program runs whose file was deleted
severity: high
technique: T1070.004
why: Implants delete their file to escape scans. An upgrade leaves a new file in its place.
table: processes
where: >-
  on_disk == false && provenance == "missing" && !in_memory && !exe.matches(r'\.dpkg-new$|;[0-9a-f]{8}$|^/usr/lib[^.]*/[\w.-]*\d[\w.-]*/bin/')
  && !exe.matches(r'^/(opt|srv|snap|usr/local|var/lib|home|root|tmp/[^./][^/]*)/[^/]+/[^.]')
remove: true
fires: {on_disk: false, in_memory: false, provenance: missing, exe: /tmp/x}
passes: {on_disk: false, in_memory: false, provenance: packaged, exe: /usr/sbin/cron}
