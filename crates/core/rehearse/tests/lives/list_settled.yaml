playbook: list-settled
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {fail_when: "failed > 0"}
    on_failure: continue
  ticket:
    needs: [isolate.done]
    foreach: {in: "steps.isolate.unknown.map(i, i.target.id)", as: h}
    do: http.call
    with: {connection: itsm, method: PUT, path: "/ticket/${h}"}
    strategy: {waves: [1], soak: 30m}
