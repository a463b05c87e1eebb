playbook: doubt
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {fail_when: failed > total / 2}
  told: {needs: [isolate], notify: {to: ["log:soc"], text: isolated}}
