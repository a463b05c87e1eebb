check: container-new-ssh-key
title: A container has keys for SSH logins that are not in its image
severity: medium
technique: T1098.004
why: The scripts of intruders add their key wherever they land, also where no account has that home.
containers_only: true
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  provenance == "unowned" && filename in ["authorized_keys", "authorized_keys2"]
remove: false
fires: {provenance: unowned, filename: authorized_keys}
passes: {provenance: unknown, filename: authorized_keys}
