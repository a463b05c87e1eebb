check: discarded-log
title: A history or a log leads to /dev/null
severity: medium
technique: T1070.003
why: Nothing that is written to it is kept.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  target == "/dev/null" && path.matches("history$|^/var/log/")
  && !path.matches(r'/\.(mysql|psql|rediscli)_history$|^/var/log/(nginx|apache2|httpd)/')
remove: true
fires: {provenance: unowned, target: /dev/null, path: /root/.bash_history}
passes: {provenance: unowned, target: /dev/null, path: /etc/udev/rules.d/a}
