check: unowned-auth-module
title: A module of PAM or NSS comes from no package
severity: medium
technique: T1556.003
why: It is loaded at logins, sees passwords, and can let anybody in.
table: startup
where: >-
  kind in ["pam_module", "nss"]
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
  && path != "/etc/nsswitch.conf"
remove: >-
  !path.matches("duo|google_auth|oath|yubico|u2f|radius|okta|oslogin|centrify|aad|vas|tacplus|ssh_agent")
fires: {kind: pam_module, path: /usr/lib/security/pam_x.so, provenance: unowned}
passes: {kind: pam_module, path: /usr/lib/security/pam_x.so, provenance: packaged}
