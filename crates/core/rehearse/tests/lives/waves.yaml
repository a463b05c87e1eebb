playbook: waves
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {waves: [2], max_parallel: 1}
