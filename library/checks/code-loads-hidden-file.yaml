check: code-loads-hidden-file
title: Code or a setting loads further code from an odd place
severity: medium
technique: T1574
why: It loads a hidden or a temporary file, or makes an interpreter run something before each program.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  line != null && behaviour[0] in ["runs_temporary", "runs_hidden", "injects_code"]
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {provenance: unowned, line: 1, traits: [], behaviour: [runs_hidden]}
passes: {provenance: unowned, line: 1, traits: [], behaviour: [calls_address]}
