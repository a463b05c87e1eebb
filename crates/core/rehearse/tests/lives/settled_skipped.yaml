playbook: settled-skipped
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    on_failure: continue
  collect:
    needs: [isolate.done]
    when: steps.isolate.here.status == "succeeded"
    targets: all
    do: host.info
