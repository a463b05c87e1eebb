check: modified-program
title: A program or library differs from its package
severity: high
technique: T1554
why: A changed system program can lie, or let somebody in.
table: package_changes
where: >-
  !config && changes.exists(change, change in ["content", "type", "link"])
  && path.matches(r'/(s?bin|libexec|lib/systemd|lib/openssh)/[^.]*$|\.(so|ko)(\.|$)')
fires: {config: false, changes: [content], path: /usr/bin/ps}
passes: {config: true, changes: [content], path: /etc/a}
