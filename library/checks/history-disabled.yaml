check: history-disabled
title: A shell's history is switched off
severity: medium
technique: T1562.003
why: It keeps commands from being recorded.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && text.matches(r'HISTFILE=.?/dev/null|unset +HISTFILE\b|HIST(FILE)?SIZE=0\b|set \+o history|history -c')
identity: [path, text]
remove: true
fires: {text: unset HISTFILE}
passes: {text: HISTSIZE=1000}
