check: suspicious-code
title: Code or a setting does something that implants do
severity: medium
technique: T1027
why: It is disguised, fetches code, calls a bare address, tampers with the host or with pages, or uses a hidden temporary file.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  line != null && (behaviour[0] in ["obfuscated", "installs_startup", "weakens_defence", "covers_tracks", "exposes_files",
  "alters_pages", "tunnel", "calls_address", "hidden_file"]
  || integrity == "intact" && behaviour[0] in ["runs_encoded", "runs_download", "runs_data"])
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {provenance: unowned, line: 1, traits: [], behaviour: [obfuscated]}
passes: {provenance: unowned, line: 1, traits: [], behaviour: [runs_request]}
