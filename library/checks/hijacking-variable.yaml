check: hijacking-variable
title: A variable makes programs load foreign code
severity: medium
technique: T1574.007
why: It names code that an interpreter or the loader runs before each program.
table: startup
where: >-
  "injects_code" in behaviour && !(kind in ["server_setting", "server_module"])
identity: [path, text]
remove: >-
  !text.matches("NODE_OPTIONS|LD_PRELOAD|DOTNET_")
advice: Vendors' tracers are loaded this way too. If this one is yours, dismiss the finding.
fires: {kind: shell, behaviour: [injects_code]}
passes: {kind: shell, behaviour: [detaches]}
