check: shell-wraps-command
title: A shell replaces a command that takes passwords or lists things
severity: medium
technique: T1056
why: A wrapper can record the password, or hide a part of the list.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind in ["shell", "sourced"] && !text.matches(r'^\s*alias +(sudo|su|ssh)=.((\w+=\S+|env) +)*(sudo|su|ssh)( +-[\w-]+)* *.\s*$')
  && text.matches(r'\b(alias|function) +(sudo|su|ssh|passwd)[= (]|^\s*(sudo|su|ssh|passwd|ps|ss|netstat) *\(\)|alias +(ls|ps|ss|netstat|w|who)=.*grep -v')
identity: [path, text]
remove: true
fires: {kind: shell, text: alias sudo=/opt/x}
passes: {kind: shell, text: "alias sudo='sudo '"}
