check: starts-encoded-command
title: An encoded command starts by itself
severity: high
technique: T1027.010
why: Administrators have no reason to hide what they run.
table: startup
where: >-
  behaviour.exists(one, one in ["runs_encoded", "obfuscated"])
identity: [path, text]
remove: true
fires: {behaviour: [runs_encoded]}
passes: {behaviour: [detaches]}
