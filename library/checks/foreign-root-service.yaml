check: foreign-root-service
title: A service from no package runs as root
severity: medium
technique: T1543.002
why: No package vouches for it, and it has all rights on the host.
table: processes
where: >-
  uid == 0 && (provenance == "unowned" || foreign_program != null) && !exe.startsWith("/snap/")
  && cgroup_path.matches(r'^/system\.slice/.*\.service(/|$)') && !cgroup_path.matches(r'/(crond?|atd|sshd?)(@[^/]*)?\.service$')
only_if: [rare, new, related]
inventory: true
identity: [exe, foreign_program]
remove: true
fires: {uid: 0, provenance: unowned, exe: /usr/local/bin/x, cgroup_path: /system.slice/x.service}
passes: {uid: 999, provenance: unowned, exe: /usr/local/bin/x, cgroup_path: /system.slice/x.service}
