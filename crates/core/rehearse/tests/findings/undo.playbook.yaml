playbook: undoing
version: 1
inputs:
  hosts: {type: list<host>}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  hold:
    targets: all
    do: host.isolate
    with: {mode: network, ttl: 1h}
    gate: {approve: {roles: [lead], quorum: 1, expires: 10m, on_expiry: reject}}
  block:
    needs: [hold]
    do: http.call
    with: {connection: switch, method: PUT, path: /quarantine}
    timeout: {attempt: 30s}
    compensate: {do: http.call, with: {connection: switch, method: DELETE, path: /quarantine}}
  look:
    needs: [block]
    do: http.call
    with: {connection: siem, method: GET, path: /alarms}
    expect: output.status == 200
    on_failure: {compensate: [block], notify: ["slack:#soc"]}
