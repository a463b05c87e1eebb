check: other-privilege
title: A program has unusual privileges
severity: medium
technique: T1548.001
why: Few hosts of this kind have it, or the baseline lacks it.
table: files
with: {equals: {traits: [setuid, setgid, capabilities, world_writable, immutable, append_only]}}
where: >-
  traits.exists(one, one in ["setuid", "setgid", "capabilities"])
only_if: [rare, new]
identity: [path, traits]
remove: true
remove_traits: [setuid, setgid, capabilities]
on_host:
  - when: >-
      "capabilities" in traits
    run: chmod ug-s ${path} && setcap -r ${path}
  - run: chmod ug-s ${path}
fires: {traits: [setuid]}
passes: {traits: [immutable]}
