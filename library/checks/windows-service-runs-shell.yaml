check: windows-service-runs-shell
title: A service runs a shell or a script
severity: high
technique: T1543.003
why: Services are programs of their own. Tools for moving between hosts install shell commands as services.
platform: windows
table: startup
where: >-
  kind == "windows_service" && entry == 1 && enabled != false
  && command.matches(r'(?i)(^"?|\\)(%comspec%|cmd|powershell|pwsh|[cw]script|mshta|rundll32)([.]exe)?"? ')
identity: [kind, name, text]
remove: true
advice: Unless an administrator made this entry, note its command, and delete it on the host.
fires: {kind: windows_service, entry: 1, command: '%COMSPEC% /c whoami'}
passes: {kind: windows_service, entry: 1, command: 'C:\Tools\sqlcmd.exe -s'}
