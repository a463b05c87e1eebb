check: history-disabled
title: A shell's history is switched off, or a record of logins is erased
severity: medium
technique: T1562.003
why: It keeps commands from being recorded.
table: startup
where: >-
  "covers_tracks" in behaviour
identity: [path, text]
remove: true
fires: {behaviour: [covers_tracks]}
passes: {behaviour: [detaches]}
