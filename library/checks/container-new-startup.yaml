check: container-new-startup
title: A container has a job, a key or a profile that is not in its image
severity: medium
technique: T1546
why: Nobody sets up a container while it runs. Its own first script writes only the settings of its application.
containers_only: true
table: startup
where: >-
  provenance in ["unowned", "modified"] && (kind.startsWith("systemd_") || kind in [
  "at", "cron", "cron_script", "inetd", "init", "pam", "pam_module", "preload", "rc", "shell", "ssh_key", "sshrc", "sudo"])
remove: false
fires: {provenance: unowned, kind: cron}
passes: {provenance: modified, kind: server_setting}
