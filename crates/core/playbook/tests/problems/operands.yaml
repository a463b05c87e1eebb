playbook: operands
version: 1
inputs:
  n: {type: int}
  name: {type: string}
  deep: {type: bool}
  age: {type: duration}
  at: {type: timestamp}
  names: {type: list<string>}
  ports: {type: list<int>}
steps:
  a: {when: inputs.deep && inputs.name, decide: [{else: {x: 1}}]}
  b: {when: "!inputs.names", decide: [{else: {x: 1}}]}
  c: {when: 'inputs.names.contains("a")', decide: [{else: {x: 1}}]}
  d: {when: 'inputs.names.startsWith("a")', decide: [{else: {x: 1}}]}
  e: {when: 'inputs.n.startsWith("a")', decide: [{else: {x: 1}}]}
  f: {when: size(inputs.n) > 0, decide: [{else: {x: 1}}]}
  g: {when: 'inputs.name.exists(c, c == "a")', decide: [{else: {x: 1}}]}
  h: {when: "inputs.names.exists(i, i)", decide: [{else: {x: 1}}]}
  i: {when: 'inputs.age > "30m"', decide: [{else: {x: 1}}]}
  j: {when: run.started_at > inputs.at, decide: [{else: {x: 1}}]}
  k: {decide: [{else: {x: "${'n is ' + inputs.n + '!'}", y: "${inputs.names + 'a'}", z: "${inputs.at + duration('5m')}"}}]}
  l: {decide: [{else: {x: "${inputs.ports.join(', ')} ${-inputs.name} ${inputs.name * 2} ${inputs.name[0]}"}}]}
  m: {decide: [{else: {x: "${inputs.name ? 1 : 2}"}}]}
  n: {decide: [{else: {x: "${run.started_at - duration('1h')}", y: "${duration(run.started_at)}", z: "${timestamp(inputs.age)}"}}]}
  o: {do: http.call, with: {connection: c, method: GET, path: /x, query: {n: "${inputs.n}", names: "${inputs.names}"}}}
  p: {notify: {to: ["${inputs.name}"], text: x}}
