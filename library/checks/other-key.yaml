check: other-key
title: An SSH key is unusual
severity: medium
technique: T1098.004
why: Few hosts of this kind have it, or the baseline lacks it.
table: ssh_keys
where: >-
  fingerprint != ""
  && (user == "root" || !coalesce(path, "").startsWith("/root/"))
inventory: true
only_if: [rare, new]
remove: true
fires: {fingerprint: "SHA256:a"}
passes: {fingerprint: ""}
