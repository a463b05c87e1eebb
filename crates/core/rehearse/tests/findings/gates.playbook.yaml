playbook: hold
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
    gate:
      when: target.labels.criticality == "critical"
      approve: {roles: [lead], quorum: 2, expires: 10m, on_expiry: escalate, escalate_to: [ciso], not: requester}
    on_failure: continue
  block:
    needs: [hold.done]
    do: http.call
    with: {connection: switch, method: PUT, path: /quarantine}
    timeout: {attempt: 30s}
    on_failure: continue
  restore:
    needs: [block.done]
    ask: {roles: [backup-admin], expires: 1h, text: "Back to when?", form: {point: {type: timestamp}, note: {type: string, default: none}}}
  rounds:
    needs: [restore]
    loop:
      while: round.index == 0 || steps.look.status == "failed"
      max: 2
      body:
        look:
          do: http.call
          with: {connection: switch, method: GET, path: /look}
          on_failure: continue
finally:
  free:
    targets: all
    when: steps.hold.here.status == "succeeded"
    do: host.release
outputs:
  point: "${steps.restore.output.point}"
