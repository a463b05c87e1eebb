playbook: comparisons
version: 1
inputs:
  hosts: {type: list<host>}
  name: {type: string}
  n: {type: int}
  age: {type: duration}
  level: {type: {enum: [low, high]}}
limits: {concurrency: {key: inputs.name, max: 1}, lock: {each: inputs.hosts}}
targets:
  all: {hosts: inputs.hosts}
  one: {hosts: web-1}
  linux: {select: agent.os == "linux"}
  web: {select: agent.label.role == "web"}
steps:
  scan: {do: scan.yara, targets: all, with: {rules: "rule x {condition: true}", roots: [/srv]}}
  a: {needs: [scan], when: "steps.scan.ok.exists(i, size(i.output.match) > 0)", decide: [{else: {x: 1}}]}
  b: {needs: [scan], when: "steps.scan.ok[0].outputs.matches == []", decide: [{else: {x: 1}}]}
  c: {needs: [scan], when: steps.scan.status == "success", decide: [{else: {x: 1}}]}
  d: {needs: [scan], when: "steps.scan.ok.all(i, i.status in ['succeeded', 'skiped'])", decide: [{else: {x: 1}}]}
  e: {when: inputs.name > 3, decide: [{else: {x: 1}}]}
  f: {when: inputs.n == '3', decide: [{else: {x: 1}}]}
  g: {when: "inputs.age > duration('30m')", decide: [{else: {x: 1}}]}
  h: {when: inputs.level == "hihg", decide: [{else: {x: 1}}]}
  i: {when: "'a' in inputs.name", decide: [{else: {x: 1}}]}
  j: {do: host.info, targets: all, strategy: {fail_when: failed / total > 0.1}}
  k: {do: host.info, targets: all, strategy: {fail_when: (failed + unknown) / total * 100 > 10}}
  l: {when: inputs.n / 4 > 0.5, decide: [{else: {x: 1}}]}
  m: {notify: {to: ["log:x"], text: steps.a.output.x}}
