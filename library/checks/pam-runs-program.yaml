check: pam-runs-program
title: PAM runs a program, or a module from an unusual place
severity: medium
technique: T1556.003
why: It runs as root at each login, and can be given the password.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind == "pam" && command.matches(r'^(pam_(exec|script|python)\.so|/)')
identity: [path, text]
# A VPN or a mail server may have its own program check passwords.
doubtful: >-
  provenance == "unowned" && !path.matches(r'/(common-\w+|\w+-auth|sshd|login|su(do)?(-\w)?|other|polkit-1)$')
remove: >-
  text.matches(r'^\s*-?auth\s.*expose_authtok')
advice: Keep a session of root open until a new login has worked.
fires: {kind: pam, command: pam_exec.so /opt/x, text: auth optional pam_exec.so expose_authtok /opt/x}
passes: {kind: pam, command: pam_unix.so}
