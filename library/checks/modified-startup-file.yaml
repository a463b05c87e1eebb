check: modified-startup-file
title: A file that starts programs differs from its package
severity: medium
technique: T1546
why: A line in a package's own file is easy to overlook.
table: startup
where: >-
  provenance == "modified" && added != false && !(kind in ["sudo", "server_module"])
  && !(added == true && kind in ["cron", "anacron"])
  && (command != null || !path.matches("^/etc/(default|sysconfig|sysctl|ssh)"))
remove: added == true
fires: {package: openssh-server=1, provenance: modified, kind: init, command: /etc/init.d/ssh}
passes: {provenance: modified, kind: init, path: /etc/default/ssh}
