check: code-steals-access
title: Code sends or records secrets, or lets somebody in
severity: medium
technique: T1056.003
why: It passes passwords, keys or the environment to another host or a hidden file, or has a built-in account.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  line != null && behaviour[0] in ["grants_access", "steals_secrets"]
remove: false
advice: If nobody on your team wrote this, restore the file from your repository and change the secrets.
fires: {provenance: unowned, line: 1, traits: [], behaviour: [steals_secrets]}
passes: {provenance: unowned, line: 1, traits: [], behaviour: [calls_address]}
