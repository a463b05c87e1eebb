check: package-script-job
title: A package's script leaves a process behind
severity: medium
technique: T1546.016
why: It runs as root at each upgrade or removal, and dpkg keeps no digest of it.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.startsWith("/var/lib/dpkg/info/") && "executable" in traits
contains: >-
  ^[^#\n]*(\b(nohup|setsid) |/dev/(tcp|shm)/|/tmp/\.)
remove: provenance == "unowned"
fires: {provenance: unowned, traits: [executable], path: /var/lib/dpkg/info/a.postinst, content: nohup sleep 9}
passes: {provenance: unowned, traits: [executable], path: /var/lib/dpkg/info/a.postinst, content: ldconfig}
