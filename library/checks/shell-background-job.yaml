check: shell-background-job
title: A shell starts something unseen
severity: medium
technique: T1546.004
why: The line runs in the background, or around each command.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind == "shell" && text.matches(r'\b(nohup|setsid|disown)\b|[^&]&\s*\)?\s*$|\btrap .* DEBUG')
identity: [path, text]
remove: true
fires: {kind: shell, text: "sleep 9 &"}
passes: {kind: shell, text: "true &&"}
