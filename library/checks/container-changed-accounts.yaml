check: container-changed-accounts
title: The accounts of a container differ from those of its image
severity: low
technique: T1136.001
why: Some images add their own user when they start. Nothing else has a reason to.
containers_only: true
table: package_changes
where: >-
  kind == "image" && path in ["/etc/passwd", "/etc/shadow"]
remove: false
fires: {kind: image, path: /etc/passwd}
passes: {kind: image, path: /etc/nginx/conf.d/default.conf}
