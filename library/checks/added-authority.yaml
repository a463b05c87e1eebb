check: added-authority
title: The host trusts a further certificate authority
severity: low
technique: T1553.004
why: Its owner can pose as any server.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  type == "regular" && path.matches("^/(usr/(local/)?share/ca-certificates|etc/pki/ca-trust/source/anchors)/") && provenance == "unowned"
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {provenance: unowned, type: regular, path: /usr/local/share/ca-certificates/x.crt}
passes: {provenance: unowned, type: regular, path: /etc/ssl/certs/ca-certificates.crt}
