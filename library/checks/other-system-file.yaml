check: other-system-file
title: A file from no package is unusual
severity: low
technique: T1565.001
why: Few hosts of this kind have it, or the baseline lacks it.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  (provenance == "unowned" || path.startsWith("/etc/")) && type in ["regular", "symlink"] && path.matches('^/(etc|usr)/')
  && !path.matches(r'/(__pycache__|node_modules)/|[.-](cache|lock|bak|old|dpkg-\w+|ucf-\w+|rpmnew|rpmsave)$|-$|/hwdb\.bin$|/\.ssh/authorized_keys2?$')
  && !path.matches(r'^/usr/(lib/(modules|locale|sysimage)|share/(mime|info|man)|src|local/(go|include|share))/')
  && !path.matches(r'^/etc/(ssl/certs|pki/ca-trust/extracted|lvm|cron\.d|sudoers\.d|systemd/(system|user)[^/]*|rc.\.d)/')
  && !path.matches(r'^/etc/(passwd|group|g?shadow|sub[ug]id|hosts|resolv\.conf|adjtime|mailcap|ca-certificates\.conf|\.updated)$')
only_if: [rare, new]
remove: true
advice: If the host needs this file, do not quarantine it, but restore it from a backup.
fires: {provenance: unowned, type: regular, path: /etc/apt/sources.list.d/x.list}
passes: {provenance: unowned, type: regular, path: /etc/ld.so.cache}
