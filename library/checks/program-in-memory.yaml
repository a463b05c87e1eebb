check: program-in-memory
title: A program exists only in memory
severity: high
technique: T1620
why: It was never on a disk, so no scan of files finds it.
table: processes
where: >-
  in_memory && !exe.matches("^/memfd:((runc|crun)_cloned:|lxc-|liblxc)")
remove: true
fires: {in_memory: true, exe: "/memfd:x"}
passes: {in_memory: false, exe: /usr/bin/sleep}
