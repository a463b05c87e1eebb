check: at-job
title: A job waits in the queue of at
severity: low
technique: T1053.002
why: Few people use at, and a job can queue itself again.
table: startup
where: >-
  kind == "at"
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
  && !path.endsWith("/.SEQ")
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {kind: at, path: /var/spool/at/a01, provenance: unowned}
passes: {kind: at, path: /var/spool/at/a01, provenance: packaged}
