playbook: places
version: 1
inputs: {hosts: {type: list<host>}, name: {type: string}}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  folded:
    do: host.info
    targets: all
    when: >-
      size(inputs.hosts) > 0
      && inputs.nam == "x"
  literal:
    notify:
      to: ["log:soc"]
      text: |
        Hosts: ${size(inputs.hosts)}
        Name: ${inputs.nme}
  plain:
    do: host.info
    targets: all
    when: size(inputs.hosts) > 0 &&
      inputs.name = "x"
  quoted: {do: host.info, targets: all, when: "inputs.name == \"a\" || steps.ps.status == 'failed'"}
  single: {do: host.info, targets: all, when: 'inputs.name == "a" || nme == "b"'}
  list: {do: host.info, targets: [web-1, web-2]}
