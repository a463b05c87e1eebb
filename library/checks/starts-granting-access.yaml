check: starts-granting-access
title: A command that starts by itself grants access
severity: high
technique: T1098
why: It brings back an account, a key or a privilege after its removal.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && text.matches(r'\bchmod +([ugoa]*\+x?s|0?[46][0-7]{3})\b|\b(useradd|chpasswd) |>\s*\S*(authorized_keys|/etc/(passwd|shadow|sudoers))')
identity: [path, text]
remove: true
fires: {text: "chmod u+s /usr/bin/sleep"}
passes: {text: "chmod 644 /run/a"}
