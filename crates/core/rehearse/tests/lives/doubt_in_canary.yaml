playbook: doubt-in-canary
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  at_once:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {canary: 3, fail_when: failed > 2}
    on_failure: continue
  in_turn:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {canary: 3, fail_when: failed > 2, max_parallel: 2}
    on_failure: continue
