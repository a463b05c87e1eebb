playbook: settled-list
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {fail_when: failed == total}
  look: {needs: [isolate], targets: all, do: host.info}
  ticket:
    needs: [isolate]
    foreach: {in: "steps.isolate.ok.map(i, i.target.id)", as: h}
    do: http.call
    with: {connection: itsm, method: PUT, path: "/isolated/${h}"}
