check: other-own-file
title: A user's program, or a file of sudo rules
severity: low
technique: T1105
why: It belongs to another finding.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.matches('^/(home|root|tmp|var/tmp)(/[^/]+){1,4}$') && size < 67108864
  && type == "regular" && ("executable" in traits || filename.matches(r'\.(so|sh|py|pl)$'))
only_if: [related]
inventory: true
remove: true
fires: {provenance: unowned, type: regular, traits: [executable], size: 9, path: /home/ann/x}
passes: {provenance: unowned, type: regular, traits: [executable], size: 9, path: /opt/x}
