check: added-dependency
title: Code lies among the libraries, and no installer put it there
severity: medium
technique: T1546.018
why: pip and npm list what they install. Python runs a `.pth` file or `sitecustomize.py` at each start.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  role != null && (integrity == "added" || integrity == null && application != null && filename in ["sitecustomize.py", "usercustomize.py"])
  && size > 1
identity: [dependency, integrity]
remove: >-
  line != null && filename.matches(r'\.pth$|customize\.py$')
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {provenance: unowned, role: code, size: 9, integrity: added}
passes: {provenance: unowned, role: code, integrity: intact}
