check: shell-background-job
title: A shell starts something unseen
severity: medium
technique: T1546.004
why: The line runs in the background, or around each command.
table: startup
where: >-
  kind in ["shell", "sourced"] && "detaches" in behaviour
  || kind == "shell" && text.matches(r'\btrap .* DEBUG') && provenance != "packaged" && copy_of == null && added != false
identity: [path, text]
remove: >-
  text.matches(r'\b(nohup|setsid|disown)\b')
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {kind: shell, text: "nohup x &", behaviour: [detaches]}
passes: {kind: rc, behaviour: [detaches]}
