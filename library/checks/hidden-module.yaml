check: hidden-module
title: A kernel module is hidden
severity: high
technique: T1014
why: It has taken itself off the list of modules, as rootkits do.
table: kernel
where: >-
  kind == "hidden_module"
advice: Isolate the host. Nothing that its kernel says can be trusted, so install it anew.
fires: {kind: hidden_module}
passes: {kind: module}
