playbook: either
version: 1
targets: {gateways: {hosts: [gw-1]}}
steps:
  neither: {do: net.block, with: {address: 203.0.113.9, ttl: 1h}}
  both: {do: account.disable, targets: gateways, with: {connection: ldap, user: ann}}
  undone_nowhere:
    do: net.block
    with: {connection: firewall, address: 203.0.113.9, ttl: 1h}
    compensate: {do: net.unblock, with: {address: 203.0.113.9}}
  no_device: {do: host.isolate, with: {connection: edr, ttl: 1h}}
  no_ttl: {do: host.isolate, targets: gateways, with: {device: wks-7}}
  everything: {do: net.unblock, targets: gateways, with: {address: 0.0.0.0/0}}
