check: runs-from-odd-place
title: A program runs that is hidden, lies among data, or poses as a part of the system
severity: medium
technique: T1564.001
why: Software is not installed in such places.
table: processes
where: >-
  [provenance == "unowned" ? exe : "", coalesce(foreign_program, "")].exists(path, path != ""
  && ("runs_hidden" in behaviour || "runs_impostor" in behaviour
  || path.matches(r'\s$|^/(boot|run|var/(log|spool|cache|mail|backups))/|^/(root|home/[^/]+)/\.(config|local/share)(/[^/]+){1,2}$')))
remove: >-
  "runs_hidden" in behaviour
advice: If nobody on your team started it, end the process and quarantine its file.
fires: {provenance: unowned, exe: /opt/.x/x, behaviour: [runs_hidden]}
passes: {provenance: unowned, exe: /home/ann/.vscode-server/bin/node, behaviour: []}
