playbook: asked
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  scan:
    targets: all
    do: file.find
    with: {roots: [/a], globs: ["*x"]}
    strategy: {fail_when: failed == total}
  isolate:
    needs: [scan]
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    gate: {approve: {roles: [ic], quorum: 2, expires: 10m, on_expiry: reject}}
