check: modified-package-file
title: A file differs from its package
severity: medium
technique: T1554
why: It is no configuration file, so nobody is meant to change it.
table: package_changes
where: >-
  !config && changes != ["missing"] && !path.matches("^/(var|run)/")
fires: {config: false, changes: [content], path: /usr/lib/python3/os.py}
passes: {config: false, changes: [missing], path: /usr/share/doc/a}
