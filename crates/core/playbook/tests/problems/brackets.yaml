playbook: brackets
version: 1
inputs: {n: {type: int}, hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  a: {when: inputs.n > 1, do: http.call, with: {connection: x, method: GET, path: /x}}
  b: {needs: [a.done], decide: [{else: {x: "${steps.a['output'].status}", y: '${steps["a"].output["status"]}'}}]}
  c: {decide: [{else: {x: "${steps['nosuch'].output} ${inputs['nix']} ${steps['a'].status}"}}]}
  d: {needs: [a.done], decide: [{else: {x: "${steps[config.step].status}"}}]}
  e: {needs: [a.done], decide: [{else: {x: "${run['name']} ${inputs.hosts['first']}"}}]}
