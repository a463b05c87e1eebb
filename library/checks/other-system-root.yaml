check: other-system-root
title: A folder holds another system, and is not searched
severity: low
technique: T1564
why: Few hosts of this kind have it, or the baseline lacks it. An intruder with root can make such a folder to hide files.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  role == "system_root" && !path.matches("(?i)snapshot|backup")
only_if: [rare, new]
identity: [path, role]
remove: false
advice: To search it, run `cordon check --root` on the host, or name it in `with.paths` of a check.
fires: {provenance: unowned, role: system_root, path: /var/cache/x}
passes: {provenance: unowned, role: code, path: /var/cache/x}
