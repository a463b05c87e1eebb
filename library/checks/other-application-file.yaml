check: other-application-file
title: A file of an application is unusual
severity: medium
technique: T1554
why: Few hosts of this kind have it, or the baseline lacks it.
table: files
with: {equals: {provenance: [unowned, unknown]}}
# `other-program` has the rest.
where: >-
  application != null && role != null && !path.startsWith("/var/lib/dpkg/")
  && (dependency != null || path.matches(r'^/(home|root|tmp|mnt|media|var/tmp)/|/(lib\d*|share|gems|vendor)/.*\.(py|pl|rb)$')
  || !("executable" in traits || filename.matches(r'\.(so|ko|sh|php|jsp|py|pl|rb)$')))
only_if: [rare, new, related]
inventory: true
remove: true
fires: {provenance: unowned, application: /srv/api, role: code, traits: [], path: /srv/api/a.js, filename: a.js}
passes: {provenance: unowned, application: /srv/api, role: code, traits: [], path: /srv/api/a.php, filename: a.php}
