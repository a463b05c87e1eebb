check: other-package-change
title: A package's file was changed or deleted in an unusual way
severity: low
technique: T1565.001
why: Few hosts of this kind have it, or the baseline lacks it.
table: package_changes
where: >-
  !path.matches("^/(usr/share|var|run)/")
only_if: [rare, new]
fires: {path: /etc/nginx/nginx.conf}
passes: {path: /usr/share/doc/a}
