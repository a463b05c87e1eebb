playbook: retry-nothing
version: 1
inputs: {hosts: {type: list<host>}, more: {type: bool, default: false}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  look: {targets: all, do: host.info}
  more: {when: inputs.more, do: http.call, with: {connection: x, method: GET, path: /x}}
  deeper: {needs: [look, more], targets: all, do: host.info}
finally:
  told: {notify: {to: ["log:soc"], text: it is over}}
