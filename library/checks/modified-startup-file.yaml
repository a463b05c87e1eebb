check: modified-startup-file
title: A package's script or unit was changed
severity: medium
technique: T1546
why: A line in a package's own file is easy to overlook.
table: startup
where: >-
  provenance == "modified" && added != false && !(kind in ["sudo", "server_module"])
  && command != null && (command == path || !path.startsWith("/etc/"))
remove: added == true
fires: {package: openssh-server=1, provenance: modified, kind: init, path: /etc/init.d/ssh, command: /etc/init.d/ssh}
passes: {provenance: modified, kind: pam, path: /etc/pam.d/sshd, command: pam_umask.so}
