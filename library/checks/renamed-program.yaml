check: renamed-program
title: A copy of a system program runs
severity: medium
technique: T1036.003
why: A copy under another name escapes rules that go by names.
table: processes
where: >-
  copy_of != null && !exe.matches(r'^/snap/|/bin/python[\d.]*$') && !copy_of.split("/").exists(part, exe.endsWith("/" + part))
remove: true
fires: {copy_of: /usr/bin/dash, exe: /opt/x}
passes: {exe: /usr/bin/dash}
