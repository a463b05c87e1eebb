check: module-at-boot
title: A kernel module is loaded at boot
severity: low
technique: T1547.006
why: Kernel rootkits survive a restart this way.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && kind == "kernel_module" && !command.matches('^(overlay|br_netfilter|loop|bonding|8021q|ip_vs.*|nf_conntrack)$')
inventory: true
identity: [path, text]
remove: true
fires: {kind: kernel_module, command: x}
passes: {kind: kernel_module, command: overlay}
