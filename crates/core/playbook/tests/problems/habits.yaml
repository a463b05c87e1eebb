# What people bring along from other tools.
playbook: habits
version: 1
inputs:
  ip: {type: ip}
  hosts: {type: list<host>}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find:  {targets: all, do: file.find, with: {roots: [/srv], globs: ["{{ inputs.ip }}*"]}, strategy: {fail_when: "failed > 50%"}}
  tell:  {needs: [find], notify: {to: ["log:soc"], text: "${inputs.ip}: isolated {{inputs.hosts | join(', ')}} of {{ .Fleet }} and ${\"{{ inputs.ip }}\"}"}}
  bare:  {decide: [{when: "{{ inputs.ip }} == ''", set: {a: 1}}, {else: {a: 2}}]}
  not:   {targets: all, do: host.info, when: "not (target.id in inputs.hosts)"}
  and:   {targets: all, do: host.info, when: "target.id == 'a' and target.online"}
  or:    {targets: all, do: host.info, when: "target.id == 'a and b' or true"}
  other: {targets: all, do: host.info, when: "target.id == 'a' 'b'"}
  each:  {foreach: {in: inputs.hosts, as: host}, do: http.call, with: {connection: c, method: GET, path: "/{{ host.name }}/{{ item.name }}"}}
