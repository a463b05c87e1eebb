check: other-startup-file
title: An unusual file is in a place that starts programs
severity: medium
technique: T1546
why: Few hosts of this kind have it, or the baseline lacks it.
table: startup
where: >-
  entry == 1 && !(kind in ["cron", "ssh_key", "bootloader", "container_restart", "sourced", "service_variable", "server_setting"])
  && !path.matches(r'^/etc/(passwd|group|sudoers\.d/.*)$|/\.SEQ$')
  && !path.matches(r'^/run/(user/\d+/systemd/generator|tmpfiles\.d/static-nodes)|\.(scope|slice|mount)(\.d/.*)?$|^/var/lib/dpkg/info/linux-')
  && !(target == "/dev/null" && path.startsWith("/etc/systemd/system.control/"))
  && (!path.startsWith("/run/systemd/generator") || command != null && copy_of == null)
  && !coalesce(copy_of, "").startsWith("/etc/skel/")
only_if: [rare, new]
remove: provenance == "unowned"
advice: If the host needs this file, do not quarantine it, but restore it from a backup.
fires: {provenance: unowned, entry: 1, kind: init, path: /etc/init.d/x}
passes: {entry: 1, kind: systemd_unit, path: /run/systemd/transient/session-4.scope}
