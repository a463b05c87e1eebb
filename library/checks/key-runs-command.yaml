check: key-runs-command
title: An SSH key runs a command
severity: medium
technique: T1098.004
why: The command runs whenever the key is used, and is easy to overlook.
table: ssh_keys
where: >-
  options.matches('(?i)(command|environment)=') && !options.matches('Please login as the user|rrsync|borg serve|gitlab-shell|gitea|gitolite')
remove: true
fires: {options: 'command="sleep 1"'}
passes: {options: no-pty}
