check: hijacking-variable
title: A variable makes programs load foreign code
severity: medium
technique: T1574.007
why: It names code for interpreters to run, or searches a folder that others can write to.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && text.matches(r'\b(BASH_ENV|PYTHONSTARTUP|PERL5OPT|RUBYOPT)=|NODE_OPTIONS=.*-r|PATH=(.*:|\W)?(/tmp|/var/tmp|/dev/shm|\.:)')
identity: [path, text]
remove: true
fires: {text: "PATH=/tmp/bin:$PATH"}
passes: {text: "PATH=$HOME/bin:$PATH"}
