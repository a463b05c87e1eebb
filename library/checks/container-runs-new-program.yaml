check: container-runs-new-program
title: A container runs a program that is not in its image
severity: medium
technique: T1105
why: The program or the script was written after the container had started.
containers_only: true
table: processes
where: >-
  provenance in ["unowned", "modified"] || foreign_program != null
remove: false
fires: {provenance: unowned}
passes: {provenance: packaged}
