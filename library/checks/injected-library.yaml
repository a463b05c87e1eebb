check: injected-library
title: A system program has loaded a library from no package
severity: medium
technique: T1574.006
why: Code in a trusted process is hidden from lists of processes.
table: processes
where: >-
  provenance == "packaged" && !exe.matches('/(java|dotnet)$') && foreign_libraries.exists(path,
  !path.matches(r'^/(usr/)?lib.*\.so.* \(deleted\)$|^/(dev/zero|SYSV|memfd:.*((?i:jit)|ffi|doublemapper))|/((site|dist)-packages|node_modules|gems|php\w*)/')
  && !path.matches(r'^/(opt|srv|usr/local|home)(/[^./][^/]*)+$'))
identity: [foreign_libraries]
on_host:
  - when: pid == 1
    run: systemctl daemon-reexec
  - when: cgroup_path.matches(r'^/system\.slice/.*\.service(/|$)')
    run: systemctl daemon-reload && systemctl try-restart -- ${cgroup_path.split("/").filter(name, name.endsWith(".service"))}
advice: A process keeps the library until it ends. Start again those that you need.
fires: {provenance: packaged, exe: /usr/sbin/cron, cgroup_path: /system.slice/cron.service, foreign_libraries: [/tmp/x.so]}
passes: {provenance: packaged, exe: /usr/sbin/cron, foreign_libraries: ["/usr/lib/libz.so.1.2 (deleted)", /opt/vendor/tracer.so]}
