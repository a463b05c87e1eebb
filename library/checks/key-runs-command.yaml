check: key-runs-command
title: An SSH key runs a command
severity: medium
technique: T1098.004
why: The command runs whenever the key is used, and is easy to overlook.
table: ssh_keys
where: >-
  options.matches('(?i)(command|environment)=')
  && (size(behaviour) > 0 || !options.matches(r'command="echo |rrsync|rsync --server|borg serve|internal-sftp|gitlab-shell|gitea|gitolite'))
remove: >-
  size(behaviour) > 0
advice: If the key is yours, dismiss the finding.
fires: {options: 'command="/tmp/x"', behaviour: [runs_temporary]}
passes: {options: no-pty}
