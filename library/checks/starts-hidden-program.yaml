check: starts-hidden-program
title: A hidden program starts by itself
severity: high
technique: T1564.001
why: Software does not keep its programs under names that `ls` leaves out.
table: startup
where: >-
  "runs_hidden" in behaviour
identity: [path, text]
# Admins also give hidden names to their own scripts.
doubtful: >-
  size(behaviour) == 1 && text.matches(r'(/root|/home/[^/]+|~|HOME\}?|/opt|/srv|/usr/local)/') && !text.matches(r'/\.(cache|config|ssh|[. ])')
remove: true
fires: {behaviour: [runs_hidden]}
passes: {behaviour: [hidden_file]}
