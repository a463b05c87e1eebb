playbook: again
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  look: {targets: all, do: host.info, on_failure: continue}
  isolate:
    needs: [look.done]
    when: steps.look.here.status == "succeeded"
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
