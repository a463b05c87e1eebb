check: edited-startup-file
title: A package's configuration that starts programs was edited
severity: medium
technique: T1546
why: A line in a package's own file is easy to overlook.
table: startup
where: >-
  provenance == "modified" && added != false && path.startsWith("/etc/") && command != path
  && !(kind in ["sudo", "server_module", "server_setting", "service_variable"]) && !(added == true && kind in ["cron", "anacron"])
  && (command != null || !path.matches("^/etc/(default|sysconfig|sysctl|ssh)"))
inventory: true
remove: >-
  added == true
fires: {package: openssh-server=1, provenance: modified, kind: pam, path: /etc/pam.d/sshd, command: pam_umask.so}
passes: {provenance: modified, kind: init, path: /etc/default/ssh}
