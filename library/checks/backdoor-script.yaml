check: backdoor-script
title: Code opens a remote shell, or runs a download or encoded text
severity: high
technique: T1059.004
why: No package of the system vouches for the file, and software has no need to do this.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  line != null && behaviour[0] in ["remote_shell", "runs_encoded", "runs_download", "runs_data", "miner"]
  && (integrity != "intact" || behaviour[0] in ["remote_shell", "miner"])
# A longer file or a library is more often real software that updates itself, and manuals have examples of everything.
# An admin's own script may run a vendor's installer.
doubtful: >-
  path.matches('/share/doc/') || behaviour == ["runs_download"] && path.matches(r'^/(etc/cron\.\w+|usr/local|root|opt)/([^./]+/)*[^./]+(\.sh)?$')
  || (size > 4096 || dependency != null) && !(integrity in ["changed", "added", "backdated"])
  && !behaviour.exists(one, one in ["remote_shell", "miner", "obfuscated"])
remove: true
fires: {provenance: unowned, line: 1, traits: [], behaviour: [runs_download]}
passes: {provenance: unowned, line: 1, traits: [], behaviour: [calls_address]}
