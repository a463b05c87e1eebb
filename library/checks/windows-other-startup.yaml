check: windows-other-startup
title: Something starts by itself that is new, or that few hosts have
severity: low
technique: T1547.001
why: Hosts of one kind start the same programs.
platform: windows
table: startup
where: >-
  enabled != false && command != null && name != "desktop.ini"
  && !(kind == "windows_service" && name.matches('_[0-9a-f]{4,}$') && command.matches(r'(?i)^[a-z]:\\windows\\system32\\svchost[.]exe '))
identity: [kind, name, text]
only_if: [rare, new]
advice: Unless an administrator made this entry, note its command, and delete it on the host.
fires: {kind: run_key, name: a, command: a.exe}
passes: {kind: windows_service, name: a, command: a.exe, enabled: false}
