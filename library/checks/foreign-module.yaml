check: foreign-module
title: A kernel module is unsigned, or comes from no package
severity: medium
technique: T1547.006
why: Code in the kernel can hide anything.
table: kernel
where: >-
  kind == "module" && (provenance == "unowned" || detail.matches(r'\(.*[EF]'))
on_host:
  - run: rmmod -- ${name}
advice: Unless it is a driver that you built, isolate the host and install it anew.
fires: {kind: module, provenance: unowned}
passes: {kind: module, provenance: packaged, detail: Live}
