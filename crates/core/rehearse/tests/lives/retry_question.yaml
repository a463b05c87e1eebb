playbook: retry-question
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
  well: {ask: {roles: [ic], expires: 5m, text: Well?, form: {n: {type: int}}}}
