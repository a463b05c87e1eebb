check: job-runs-installer
title: A cron job runs a script from a website
severity: medium
technique: T1105
why: Whoever controls that site controls the host. Teams also update a vendor's software this way.
table: startup
# Only the form that vendors publish: verified HTTPS to a name, and nothing else. `starts-download` has all others.
where: >-
  "runs_download" in behaviour && kind == "cron" && size(behaviour) == 1 && coalesce(command, "").matches(
  r'^(/usr/bin/)?(curl( -[fsSL]+)*|wget -q ?-?O ?-) https://([a-z0-9-]+\.)+[a-z]+(/[\w./-]*)? *\| *(sudo )?(/usr)?(/bin/)?(ba)?sh( +>>? ?(/dev/null|/var/log/[\w./-]+))?( 2>&1)?$')
identity: [path, text]
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {behaviour: [runs_download], kind: cron, command: "curl -fsSL https://get.example.org/a.sh | bash"}
passes: {behaviour: [runs_download], kind: cron, command: "curl -fsSk https://get.example.org/a.sh | bash"}
