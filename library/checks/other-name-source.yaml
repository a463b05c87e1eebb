check: other-name-source
title: A resolver or a line of /etc/hosts is new
severity: low
technique: T1565.001
why: It decides where the names of other systems lead.
table: network
where: >-
  kind in ["resolver", "host"]
only_if: [new]
remove: true
on_host:
  - when: address.matches("^[0-9a-zA-Z.:%]+$")
    run: sed -i --follow-symlinks -E '/^\s*nameserver\s+'${address}'(\s|$)/d' ${path}
fires: {address: 192.0.2.1, kind: resolver}
passes: {kind: route}
