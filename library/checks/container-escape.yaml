check: container-escape
title: A process has left its container
severity: high
technique: T1611
why: It was started in a container, and now works with the files of the host.
table: processes
where: >-
  escaped == true
remove: false
advice: Some tools for nodes do this on purpose, so accept your own. Otherwise the host is compromised, so isolate it.
fires: {escaped: true}
passes: {escaped: null}
