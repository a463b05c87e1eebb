check: container-copied-token
title: A container has a copy of a service account's token
severity: medium
technique: T1528
why: Kubernetes mounts the token itself, so a copy was made to be taken away or used by a tool.
containers_only: true
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  provenance == "unowned" && type == "regular" && size > 400 && size < 65536 && !filename.matches(r'\.(key|pem|pyc|so)$')
# The three ways in which Base64 can spell `system:serviceaccount:`.
contains: >-
  eyJ[\w-]+\.[\w-]*(c3lzdGVtOnNlcnZpY2VhY2NvdW50|N5c3RlbTpzZXJ2aWNlYWNjb3Vud|zeXN0ZW06c2VydmljZWFjY291bn)
fires: {provenance: unowned, type: regular, size: 900, filename: t, content: eyJhbGci.c3lzdGVtOnNlcnZpY2VhY2NvdW50Og}
passes: {provenance: unowned, type: regular, size: 900, filename: t, content: eyJhbGci.eyJzdWIiOiJhbm4ifQ}
