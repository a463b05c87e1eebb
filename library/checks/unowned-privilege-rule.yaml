check: unowned-privilege-rule
title: A rule of polkit or doas comes from no package
severity: low
technique: T1548
why: Such a rule can make any user root.
table: startup
where: >-
  kind in ["polkit", "sudo"]
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
  && !path.startsWith("/etc/sudoers")
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {kind: polkit, path: /etc/polkit-1/rules.d/x.rules, provenance: unowned}
passes: {kind: polkit, path: /etc/polkit-1/rules.d/x.rules, provenance: packaged}
