check: starts-tampering
title: A command that starts by itself tampers with the host
severity: medium
technique: T1562.001
why: It installs a job, stops a protection, or writes to a hidden temporary file.
table: startup
where: >-
  behaviour.exists(one, one in ["installs_startup", "weakens_defence", "hidden_file"])
identity: [path, text]
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {behaviour: [weakens_defence]}
passes: {behaviour: [detaches]}
