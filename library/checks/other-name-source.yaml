check: other-name-source
title: A resolver or a line of /etc/hosts is new
severity: low
technique: T1565.001
why: It decides where the names of other systems lead.
table: network
where: >-
  kind in ["resolver", "host"]
only_if: [new]
fires: {kind: resolver}
passes: {kind: route}
