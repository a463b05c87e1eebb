check: other-container
title: A container has an unusual image
severity: low
technique: T1610
why: Few hosts of this kind have it, or the baseline lacks it.
table: containers
where: >-
  pod == ""
only_if: [rare, new]
fires: {pod: ""}
passes: {pod: default/web}
