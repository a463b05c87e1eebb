check: runs-from-temp
title: A program runs from a temporary folder
severity: high
technique: T1036
why: Anybody can write there, and no software is installed there.
table: processes
# A build or an installer runs there too, but in a folder of its own, and its parent waits for it.
where: >-
  [provenance == "packaged" ? "" : exe, coalesce(foreign_program, "")].exists(path,
  path.matches('^/(tmp|var/tmp|dev|run/shm|(run|var|var/run)/lock)/')
  && !path.matches(r'^/tmp/(\.mount_|ansible)')
  && (path.matches(r'^/(dev|run)/|/\.[^/]*(/[^/]+)?$') || path == exe && path.matches('^/(tmp|var/tmp)/[^/]+$')
  || size(ancestors) < 2 || ancestors[0] == "systemd" || user in ["www-data", "apache", "nginx"]))
remove: true
fires: {exe: /dev/shm/x}
passes: {user: ci, exe: /tmp/go-build1/b001/a.test, ancestors: [bash, runner, systemd]}
