check: repointed-link
title: A package's link to a program or library leads elsewhere
severity: medium
technique: T1574
why: Whoever uses that name now runs a file from no package.
table: files
with: {paths: [/bin, /sbin, /lib, /lib64, /usr/bin, /usr/sbin, /usr/lib, /usr/lib64], depth: 2, equals: {type: [symlink]}}
where: >-
  provenance == "modified" && replaces != null
remove: false
advice: If nobody on your team did this, install the package again.
fires: {type: symlink, provenance: modified, replaces: /usr/bin/python3}
passes: {type: symlink, provenance: packaged}
