check: unowned-system-program
title: A program or library among those of the system comes from no package
severity: medium
technique: T1036.005
why: Implants hide among the files that people trust.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  provenance == "unowned" && type == "regular" && path.matches('^/(usr/)?(s?bin|lib|share|include|games)')
  && ("executable" in traits || path.matches(r'\.(so|ko)(\.|$)|^/(usr/)?s?bin/'))
  && !path.matches(r'/(node_modules|updates/dkms)/|^/usr/sbin/policy-rc\.d$')
remove: true
fires: {provenance: unowned, type: regular, traits: [executable], path: /usr/bin/x}
passes: {provenance: unowned, type: regular, traits: [executable], path: /opt/app/x}
