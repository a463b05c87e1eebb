check: other-program
title: A program from no package is unusual
severity: medium
technique: T1105
why: Few hosts of this kind have it, or the baseline lacks it.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  provenance == "unowned" && type == "regular" && ("executable" in traits || filename.matches(r'\.(so|ko|sh|php|jsp)$')
  || filename.matches(r'\.(py|pl|rb)$') && !path.matches(r'/(lib\d*|share|gems|vendor)/'))
  && !path.matches('^/(home|root|tmp|mnt|media|boot|var/(tmp|lib/dpkg|lib/dkms))/|/node_modules/')
  && (dependency == null || application == null)
only_if: [rare, new, related]
inventory: true
remove: true
fires: {provenance: unowned, type: regular, traits: [executable], path: /opt/x}
passes: {provenance: unowned, type: regular, traits: [executable], path: /home/ann/x}
