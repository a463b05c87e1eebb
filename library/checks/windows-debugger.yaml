check: windows-debugger
title: Another program starts in the place of a program, or at its end
severity: high
technique: T1546.012
why: On sethc.exe or utilman.exe, this opens a shell at the login screen.
platform: windows
table: startup
where: >-
  kind == "debugger"
identity: [kind, name, text]
remove: true
advice: Unless an administrator made this entry, note its command, and delete it on the host.
fires: {kind: debugger, command: cmd.exe}
passes: {kind: run_key, command: cmd.exe}
