check: password-in-passwd
title: /etc/passwd has the hash of a password
severity: high
technique: T1098
why: Tools write hashes to /etc/shadow, so somebody has added this one by hand.
table: files
with: {paths: [/etc/passwd]}
where: >-
  type == "regular"
contains: >-
  ^[^:\n]+:[$./\w][^:\n]{5,}:
on_host:
  - run: sed -i -E 's#^([^:]+):[$./_[:alnum:]][^:]{5,}:#\1:x:#' ${path}
advice: An account that /etc/shadow lacks then needs a new password.
fires: {type: regular, content: "a:$1$b$c:0:0::/:/bin/sh"}
passes: {type: regular, content: "a:x:0:0::/:/bin/sh"}
