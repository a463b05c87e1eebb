check: odd-server-setting
title: A server is set to run, show or record what it should not
severity: medium
technique: T1505
why: It runs code before each page, runs images, serves the system's folders, logs passwords, or changes pages.
table: startup
where: >-
  kind in ["server_setting", "server_module"]
  && behaviour.exists(one, one in ["runs_data", "injects_code", "steals_secrets", "exposes_files", "alters_pages"])
identity: [path, text]
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {kind: server_setting, behaviour: [exposes_files]}
passes: {kind: shell, behaviour: [injects_code]}
