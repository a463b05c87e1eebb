check: program-in-odd-place
title: A program lies in a temporary folder, or in one for data
severity: medium
technique: T1036
why: Software is not installed in such places.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  ("executable" in traits || filename.matches(r'\.(so|ko)$'))
  && path.matches('^/((tmp|var/tmp)(/[^/]+){1,3}$|(dev|run/lock|var/(log|mail|backups))/|((etc|boot|run|var|var/(lib|cache|spool))/)?[^/]+$)')
  && size > 0 && !path.matches(r'^/(boot/vmlinu|etc/rc\.local$)')
remove: true
fires: {provenance: unowned, traits: [executable], size: 9, path: /dev/shm/x}
passes: {provenance: unowned, traits: [executable], size: 9, path: /opt/app/x}
