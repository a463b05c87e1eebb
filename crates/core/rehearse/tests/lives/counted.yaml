playbook: counted
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {max_parallel: 4}
    on_failure: {notify: ["log:soc"]}
