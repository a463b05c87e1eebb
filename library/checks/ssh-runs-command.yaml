check: ssh-runs-command
title: SSH is set to run a command
severity: medium
technique: T1556
why: The command runs at each connection, or decides who gets in.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind in ["sshd", "ssh_client"] && command != null
  && (foreign_program != null || !text.matches(r'^\s*(?i:match (user|group|host|address|all|final))|\s(internal-sftp|/usr/\S*(sftp-server|sss_ssh_\w+|userdbctl))\b'))
  && (foreign_program != null || !text.matches(r'^\s*(?i:ProxyCommand|PKCS11Provider|Authorized\w+Command +/usr/)'))
identity: [path, text]
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {kind: sshd, command: /opt/x, text: AuthorizedKeysCommand /opt/x}
passes: {kind: sshd, command: internal-sftp, text: Subsystem sftp internal-sftp}
