check: other-process
title: An unusual program runs
severity: medium
technique: T1059
why: Few hosts of this kind have it, or the baseline lacks it.
table: processes
where: >-
  provenance in ["unowned", "modified"] || foreign_program != null
only_if: [rare, new, related]
inventory: true
identity: [exe, foreign_program]
remove: true
fires: {provenance: unowned}
passes: {provenance: packaged}
