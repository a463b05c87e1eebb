check: privileged-tool
title: A shell or a common tool has privileges
severity: high
technique: T1548.001
why: With it, any user can run commands or write files as another.
table: files
with: {equals: {traits: [setuid, setgid, capabilities, world_writable, immutable, append_only]}}
where: >-
  ("setuid" in traits || "setgid" in traits || "capabilities" in traits && "grants_access" in behaviour)
  && [filename, coalesce(copy_of, "")].exists(name, name.matches(r'(^|/)((a|ba|da|m?k|z|t?c|fi)?sh|busybox|(python|perl|ruby|php|lua)[\d.]*|node|find|env|[gm]?awk|sed|vim?(\..*)?|nano|less|more|cp|mv|dd|tee|cat|tar|chmod|chown|gdb|xargs)$'))
identity: [path, traits]
remove: true
remove_traits: [setuid, setgid, capabilities]
on_host:
  - when: >-
      "capabilities" in traits
    run: chmod ug-s ${path} && setcap -r ${path}
  - run: chmod ug-s ${path}
fires: {traits: [setuid], filename: find}
passes: {traits: [setuid], filename: sudo}
