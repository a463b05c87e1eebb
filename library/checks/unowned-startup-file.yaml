check: unowned-startup-file
title: A file from no package is in a place that starts programs
severity: low
technique: T1546
why: No check knows more about it, and no package vouches for it.
table: startup
where: >-
  provenance == "unowned" && target != "/dev/null" && (copy_of == null || copy_of.matches(r'/s?bin/|\.so\b')) && per_user == null
  && (kind in ["container", "editor", "systemd_config", "tool_config", "pam"]
  || kind == "environment" && !text.matches(r'^(PATH=.?(/(usr|s?bin|snap)[\w/]*:?)+.?|(LANG|LC_\w+)=\S*)$'))
  && !path.matches(r'^/etc/pam\.d/(common-.*|.*-auth|postlogin)$|^/run/tmpfiles\.d/(static-nodes|kmod)\.conf$|^/etc/(docker|containerd)/')
inventory: true
remove: true
fires: {kind: editor, path: /root/.vim/plugin/x.vim, provenance: unowned}
passes: {kind: pam, path: /etc/pam.d/common-auth, provenance: unowned}
