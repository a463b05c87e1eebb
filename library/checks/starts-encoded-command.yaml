check: starts-encoded-command
title: An encoded command starts by itself
severity: high
technique: T1027.010
why: Administrators have no reason to hide what they run.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && text.matches(r'\b(base(32|64) +(-d|--decode)|xxd +-r|openssl .*-d)\b.*\|\s*(/\S*/)?((ba|da|z)?sh|python3?|perl)\b|\b(eval|exec)\b.*(base64 +-|b64decode)')
identity: [path, text]
remove: true
fires: {text: "echo dHJ1ZQ== | base64 -d | sh"}
passes: {text: "base64 -d a > b"}
