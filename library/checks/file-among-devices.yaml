check: file-among-devices
title: A plain file lies in /dev, or a device outside of it
severity: medium
technique: T1564
why: Few people look for files in /dev, and a second node of a disk gets around its permissions.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.startsWith("/dev/") ? type == "regular" && !path.matches("^/dev/(shm|mqueue|hugepages)/")
  : type == "block" && !path.matches("/(inaccessible/blk|backingFsBlockDev)$")
remove: true
fires: {provenance: unowned, type: regular, path: /dev/ptyx}
passes: {provenance: unowned, type: regular, path: /dev/shm/a}
