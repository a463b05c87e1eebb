check: starts-from-temp
title: A program in a temporary folder starts by itself
severity: high
technique: T1036
why: Anybody can write there, and no software is installed there.
table: startup
where: >-
  "runs_temporary" in behaviour
identity: [path, text]
remove: true
fires: {behaviour: [runs_temporary]}
passes: {behaviour: [hidden_file]}
