# Expressions that cannot give what their field is for.
playbook: conditions
version: 1
inputs:
  hosts: {type: list<host>}
  hold: {type: bool, default: false}
  name: {type: string, default: x}
  any: {type: json, default: {}}
targets:
  all: {hosts: "${inputs.hosts}"}
  some: {select: "1"}
steps:
  look: {do: host.info, targets: all, strategy: {fail_when: failed}, expect: output.cpus}
  sum:  {score: [{add: 1, when: "1 + 1", note: x}, {add: 1, when: inputs.any}]}
  pick: {decide: [{when: "'true'", set: {a: 1}}, {when: size(inputs.name), set: {a: 2}}, {else: {a: 3}}]}
  each: {foreach: {in: inputs.name, as: x}, do: http.call, with: {connection: c, method: GET, path: /}, retry: {max: 1, when: "inputs.hold ? 1 : 'x'"}}
  more: {foreach: {in: "{'a': 1}", as: x, host: "[x]"}, targets: all, do: host.info, when: inputs.hosts}
  turn: {loop: {while: "-1", max: 2, body: {one: {do: host.info, targets: all}}}}
  fine: {do: host.info, targets: all, when: "inputs.hold || has(inputs.any.x) || inputs.any || inputs.name in ['x']"}
  good: {foreach: {in: "inputs.any", as: x, host: x.id}, targets: all, do: host.info, strategy: {fail_when: "failed + unknown > total - 1"}}
