check: other-startup-line
title: A line that starts or loads something is unusual
severity: medium
technique: T1546
why: Few hosts of this kind have it, or the baseline lacks it.
table: startup
where: >-
  text != null && provenance != "packaged" && copy_of == null && added != false
  && !(kind in ["cron", "ssh_key", "bootloader", "container_restart"]) && !path.startsWith("/run/")
only_if: [rare, new]
identity: [path, text]
remove: true
fires: {kind: service_variable, path: /etc/shop.env, text: "PYTHONPATH=/opt/x"}
passes: {kind: shell, path: /etc/profile, text: umask 022, added: false}
