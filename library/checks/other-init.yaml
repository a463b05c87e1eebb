check: other-init
title: The kernel is told to start another init
severity: high
technique: T1542
why: That program runs before everything else.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind in ["init", "bootloader"] && text.matches(r'\b(rd)?init=/') && !text.matches(r'init=(/usr)?/(lib/systemd/systemd|sbin/init)\b')
identity: [path, text]
on_host:
  - run: sed -i -E 's# ?\b(rd)?init=/[^ "\x27]*##g' ${path}
fires: {kind: bootloader, text: linux /vmlinuz init=/opt/x}
passes: {kind: bootloader, text: linux /vmlinuz init=/sbin/init}
