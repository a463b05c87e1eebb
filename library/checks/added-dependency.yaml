check: added-dependency
title: Code lies among the libraries, and no installer put it there
severity: medium
technique: T1546.018
why: pip and npm list what they install. Python runs a `.pth` file or `sitecustomize.py` at each start.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  integrity == "added"
identity: [dependency, integrity]
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise accept the finding.
fires: {provenance: unowned, integrity: added}
passes: {provenance: unowned, integrity: intact}
