check: runs-odd-command
title: A process runs a download or encoded text, or sends secrets
severity: medium
technique: T1059
why: Installers and tools for remote commands do that for a moment, and implants for longer.
table: processes
where: >-
  behaviour.exists(one, one in ["runs_download", "runs_encoded", "obfuscated", "steals_secrets"])
remove: false
advice: If nobody on your team started it, end the process.
fires: {behaviour: [runs_encoded]}
passes: {behaviour: [detaches]}
