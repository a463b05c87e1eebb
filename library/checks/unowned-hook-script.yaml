check: unowned-hook-script
title: A script from no package is in a folder of hooks
severity: low
technique: T1546
why: A package manager, Python or the network runs all that is in this folder.
table: startup
where: >-
  kind in ["network_hook", "package_hook", "device_hook", "python", "git"]
  && provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b'))
  && (command == path || kind == "python" && command != null && !path.endsWith("/distutils-precedence.pth"))
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {kind: network_hook, path: /etc/network/if-up.d/x, command: /etc/network/if-up.d/x, provenance: unowned}
passes: {kind: network_hook, path: /etc/network/if-up.d/x, command: /etc/network/if-up.d/x, provenance: packaged}
