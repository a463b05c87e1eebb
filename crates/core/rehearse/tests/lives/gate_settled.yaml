playbook: gate-settled
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {fail_when: failed > total / 2}
  look: {needs: [isolate], targets: all, do: host.info, gate: {approve: {roles: [ic], expires: 1h, on_expiry: reject}}}
