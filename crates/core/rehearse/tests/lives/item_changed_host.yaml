playbook: item-changed-host
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}, strategy: {fail_when: failed == total}}
  isolate:
    needs: [find]
    targets: all
    foreach: {in: steps.find.items, as: found, host: found.target.id}
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {waves: [1, 1]}
