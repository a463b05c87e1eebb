check: unowned-system-program
title: A program or library among those of the system comes from no package
severity: medium
technique: T1036.005
why: Implants hide among the files that people trust.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  role == "code" && provenance == "unowned" && replaces == null && dependency == null
  && path.matches(r'^/(usr/)?(s?bin|lib\w*|share|include|games)(/[^/]+){1,2}$')
  && ("executable" in traits || path.matches(r'\.(so|ko)(\.|$)|^/(usr/)?s?bin/'))
  && !path.matches(r'^/usr/sbin/policy-rc\.d$|^/usr/bin/(docker-compose|kube\w+|helm|composer|pip[\d.]*|terraform|vault|consul|yq|jq|rclone|caddy|wp)$')
doubtful: >-
  !filename.matches(r'^(\.|\[|kworker|kthread|kswap)')
remove: >-
  filename.matches(r'^(\.|\[|systemd|kworker|kthread|kswap|dbus|udev)')
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {provenance: unowned, role: code, traits: [executable], path: /usr/bin/systemd-x, filename: systemd-x}
passes: {provenance: unowned, role: code, traits: [executable], path: /opt/app/x}
