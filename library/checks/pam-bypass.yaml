check: pam-bypass
title: PAM lets anybody in
severity: high
technique: T1556.003
why: With this line, a login succeeds without the right password.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind == "pam" && text.matches(r'^\s*-?auth\s+(sufficient|\[.*success=(done|\d).*\])\s+\S*pam_permit|^\s*auth\s+sufficient\s+pam_succeed_if')
  && !text.contains("ingroup")
identity: [path, text]
# A program that only needs PAM for its sessions may have such a file of its own.
doubtful: >-
  provenance == "unowned" && !path.matches(r'/(common-\w+|\w+-auth|sshd|login|su(do)?(-\w)?|other|polkit-1)$')
remove: true
on_host:
  - when: path.startsWith("/etc/pam.d/common-")
    run: pam-auth-update --force --package
advice: Keep a session of root open until a new login has worked.
fires: {kind: pam, text: auth sufficient pam_permit.so}
passes: {kind: pam, text: auth required pam_permit.so}
