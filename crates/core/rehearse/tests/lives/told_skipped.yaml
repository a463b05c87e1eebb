playbook: told-skipped
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  cut: {targets: all, do: host.info, strategy: {fail_when: failed == total}}
  tell:
    needs: [cut]
    foreach: {in: inputs.hosts, as: h}
    when: steps.cut.ok.exists(i, i.target.id == h)
    notify: {to: ["log:${h}"], text: "${h} is done"}
