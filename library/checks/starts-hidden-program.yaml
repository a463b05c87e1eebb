check: starts-hidden-program
title: A hidden program starts by itself
severity: high
technique: T1564.001
why: Software does not keep its programs under names that `ls` leaves out.
table: startup
where: >-
  "runs_hidden" in behaviour
identity: [path, text]
remove: true
fires: {behaviour: [runs_hidden]}
passes: {behaviour: [hidden_file]}
