check: starts-hidden-program
title: A hidden program starts by itself
severity: high
technique: T1564.001
why: Outside of homes, software does not keep its programs under names that `ls` leaves out.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && foreign_program.contains("/.") && !foreign_program.matches(r'^/(home|root)/|/\.(venv|bin|rbenv|pyenv|nvm|local)/')
identity: [path, text]
remove: true
fires: {foreign_program: /usr/lib/.x/run}
passes: {foreign_program: /opt/app/.venv/bin/app}
