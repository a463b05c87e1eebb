playbook: settled-apart
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {fail_when: failed == total}
  collect:
    needs: [isolate]
    targets: all
    do: host.info
  other: {do: http.call, with: {connection: fw, method: PUT, path: /x}, on_failure: continue}
