check: hidden-program
title: A program is hidden
severity: medium
technique: T1564.001
why: Its name or its folder is one that `ls` leaves out.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  role == "code" && path.contains("/.") && ("executable" in traits || filename.endsWith(".so"))
  && (filename.startsWith(".") || dependency == null
  && path.matches(r'^/(root|home/[^/]+)/\.(ssh|cache|config)(/[^/]+){1,2}$|^/(usr|etc|opt|srv|boot|run|dev|tmp|var)(/[^./][^/]*){0,2}/\.[^/]+(/[^/]+)?/[^/]+$'))
  && !path.matches(r'/\.(git\w*|v?env|bin|local|cargo|rbenv|pyenv|nvm|husky|(circle)?ci|devcontainer|docker|platform|acme\.sh|libs|mount_\w+)/')
  && !filename.matches(r'^\.(\w*rc|\w*profile|xsession|php[\w.-]*|[\w-]*rc\.\w+)$')
# A short script that does nothing of note.
doubtful: >-
  size < 8192 && line == null && path.matches('^/(root|home|opt|srv|usr/local)/')
remove: >-
  application == null && !path.matches(r'/\.(cache|config)/[^.]')
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {provenance: unowned, role: code, traits: [executable], filename: x, path: /opt/.x/x}
passes: {provenance: unowned, role: code, traits: [executable], filename: x, path: /home/ann/.local/bin/x}
