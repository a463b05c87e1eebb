check: loose-program
title: A program lies in a temporary folder, or at the top of the system
severity: low
technique: T1036
why: Installers and builds leave such files, and so do intruders.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  role == "code" && "executable" in traits && path.matches('^/((tmp|var/tmp)(/[^/]+){1,2}|(etc/)?[^/]+)$') && path != "/etc/rc.local"
inventory: true
remove: true
fires: {provenance: unowned, role: code, traits: [executable], path: /tmp/x}
passes: {provenance: unowned, role: code, traits: [executable], path: /tmp/go-build1/b001/x}
