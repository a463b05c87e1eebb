check: unusual-privilege
title: A program has privileges that distributions do not give it
severity: medium
technique: T1548.001
why: It is setuid or setgid, or has capabilities that are as good as root, and the package manager has no record of that.
table: files
with: {equals: {traits: [setuid, setgid, capabilities, world_writable, immutable, append_only]}}
# dpkg records no modes. There, a privilege that a file has had since the hour of its installation is its package's.
where: >-
  (("setuid" in traits || "setgid" in traits) && !(provenance == "packaged" && package_mode == mode) || "capabilities" in traits && "grants_access" in behaviour)
  && !(provenance == "packaged" && package_mode == null && coalesce(after_install_ms, 3600000) < 3600000)
  && (provenance == "unowned" ? !("setuid" in traits || "setgid" in traits) : path.matches("^/(usr/)?(s?bin|lib)")
  && !filename.matches(r'^(su|sudo(-rs|\.ws)?|doas|g?passwd|ch(fn|sh|age)|expiry|new(grp|[ug]idmap)|u?mount(\.\w+)?|fusermount3?|ntfs-3g|pkexec|at|crontab|wall|(bsd-)?write(\.ul)?)$')
  && !filename.matches(r'^(ssh-(agent|keysign)|\w+_chkpwd|pam_timestamp_check|.*helper(-1)?|ping6?|[af]r?ping|clockdiff|mtr-packet|dumpcap|utempter|[mp]?locate)$')
  && !filename.matches(r'^(exim4?|post(drop|queue|log)|procmail|(dot)?lockfile|.*dotlock.*|snap-confine|chrome-sandbox|Xorg\.wrap|pppd|suexec|\w+_child|grub2-set-bootflag)$'))
doubtful: >-
  provenance == "packaged" && package_mode == null
identity: [path, traits]
remove: true
remove_traits: [setuid, setgid, capabilities]
on_host:
  - when: >-
      "capabilities" in traits
    run: chmod ug-s ${path} && setcap -r ${path}
  - run: chmod ug-s ${path}
fires: {traits: [capabilities], behaviour: [grants_access], path: /usr/bin/sleep, filename: sleep}
passes: {provenance: packaged, traits: [setuid], mode: "4750", package_mode: "4750", path: /usr/libexec/a, filename: a}
