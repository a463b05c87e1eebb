check: foreign-module
title: A kernel module is unsigned, or comes from no package
severity: medium
technique: T1547.006
why: Code in the kernel can hide anything.
table: kernel
where: >-
  kind == "module" && (provenance == "unowned" || detail.matches(r'\(.*[EF]'))
  && !name.matches("^(nvidia|zfs|z(avl|common|lua|nvpair|unicode|zstd)$|spl$|icp$|vbox|vmw|wireguard|drbd|ena$|efa$|mlx|falco|scap$|veeam|lustre)")
on_host:
  - when: size(coalesce(used_by, [])) == 0 && provenance == "unowned"
    run: rmmod -- ${name}
advice: Unless it is a driver that you built, isolate the host and install it anew.
fires: {kind: module, name: x, provenance: unowned}
passes: {kind: module, provenance: packaged, detail: Live}
