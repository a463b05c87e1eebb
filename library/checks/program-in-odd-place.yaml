check: program-in-odd-place
title: A program lies in a folder for data
severity: medium
technique: T1036
why: Software is not installed in such places.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  role == "code" && ("executable" in traits || filename.matches(r'\.(so|ko)$'))
  && path.matches('^/((dev|run/shm|(run|var|var/run)/lock|var/(log|mail))/|(var/tmp|boot|run|var|var/(lib|cache|spool|backups))/[^/]+$)')
remove: >-
  path.matches("^/(dev|run)/")
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {provenance: unowned, role: code, traits: [executable], path: /dev/shm/x}
passes: {provenance: unowned, role: code, traits: [executable], path: /opt/app/x}
