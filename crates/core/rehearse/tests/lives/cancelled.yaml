playbook: cancelled
version: 1
limits: {timeout: 5m}
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
  look: {needs: [isolate], delay: 280s, targets: all, do: host.info, on_failure: {compensate: [isolate]}}
