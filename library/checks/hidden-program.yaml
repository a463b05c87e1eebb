check: hidden-program
title: A program is hidden
severity: medium
technique: T1564.001
why: Its name or its folder is one that `ls` leaves out.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  ("executable" in traits || filename.endsWith(".so")) && size > 0 && path.contains("/.")
  && (path.matches(r'/\.[^/]*$|/\.(ssh|cache|config)/([^/]+/)?[^/]+$|/\..*/\.') || !path.matches('^/(home|root)/'))
  && !path.matches(r'/(\.(git|github|venv|cargo|rbenv|pyenv|nvm)|node_modules)/')
remove: true
fires: {provenance: unowned, traits: [executable], size: 9, path: /opt/.x/x}
passes: {provenance: unowned, traits: [executable], size: 9, filename: x, path: /home/ann/.local/bin/x}
