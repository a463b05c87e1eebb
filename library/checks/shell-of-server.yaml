check: shell-of-server
title: A web server runs a shell
severity: medium
technique: T1505.003
why: Web shells run their commands this way.
table: processes
where: >-
  (exe.matches('/(a|ba|da|m?k|z|t?c|fi)?sh$') || exe.endsWith("/busybox") && name in ["sh", "ash"])
  && (ancestors.exists(a, a.matches('^(nginx|apache2|httpd|php-fpm|lighttpd)'))
  || container_name == null && user in ["www-data", "apache", "nginx"] && !ancestors.exists(a, a.matches('^(cron|sudo|su$|runuser|sshd|supervisor)')))
remove: false
advice: Some applications run their own commands this way. If this is not one of those, end the process.
fires: {exe: /usr/bin/dash, user: ann, ancestors: [nginx]}
passes: {exe: /usr/bin/dash, user: ann, ancestors: [sshd]}
