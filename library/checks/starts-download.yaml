check: starts-download
title: A command that starts by itself runs a download
severity: high
technique: T1105
why: Whoever controls that address controls the host.
table: startup
# `job-runs-installer` has the exception.
where: >-
  "runs_download" in behaviour && !(kind == "cron" && size(behaviour) == 1 && coalesce(command, "").matches(
  r'^(/usr/bin/)?(curl( -[fsSL]+)*|wget -q ?-?O ?-) https://([a-z0-9-]+\.)+[a-z]+(/[\w./-]*)? *\| *(sudo )?(/usr)?(/bin/)?(ba)?sh( +>>? ?(/dev/null|/var/log/[\w./-]+))?( 2>&1)?$'))
identity: [path, text]
# Vendors tell their users to run an installer from a named site with a verified certificate.
doubtful: >-
  size(behaviour) == 1 && !text.matches(r'(http|ftp)://|\d+\.\d+\.\d+\.\d+|\s-[a-zA-Z]*k|--insecure|--no-check-cert|@reboot')
remove: true
fires: {behaviour: [runs_download], kind: cron, command: "curl -fsSk https://get.example.org/a.sh | bash"}
passes: {behaviour: [runs_download], kind: cron, command: "curl -fsSL https://get.example.org/a.sh | bash"}
