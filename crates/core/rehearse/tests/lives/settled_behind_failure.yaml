playbook: settled-behind-failure
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {fail_when: failed == total}
  ticket:
    needs: [isolate]
    foreach: {in: inputs.hosts, as: h}
    when: steps.isolate.ok.exists(i, i.target.id == h)
    do: http.call
    with: {connection: itsm, method: PUT, path: "/isolated/${h}"}
