playbook: references
version: 1
inputs: {on: {type: bool}}
targets:
  a: {hosts: ["h1"]}
  b: {select: agent.labels.role == "web"}
steps:
  maybe: {when: inputs.on, decide: [{else: {x: /x}}]}
  reads: {needs: [maybe.done], targets: a, do: file.find, with: {roots: "${[steps.maybe.output.x]}"}}
  early: {targets: b, do: file.hash, with: {paths: "${steps.reads.ok.map(i, i.target.id)}"}}
  here: {needs: [reads.done], targets: b, when: steps.reads.here.status == "failed", do: host.info}
  scope: {needs: [reads], decide: [{when: target.id == "x", set: {a: 1}}, {else: {a: 2}}]}
  maps: {needs: [reads], decide: [{when: "inputs.exists(k, k == 'on')", set: {a: 1}}]}
  nowhere: {do: host.info}
  undone: {do: http.call, with: {connection: x, method: PUT, path: /x}, compensate: {do: host.release}}
  one: {needs: [two], decide: [{else: {a: 1}}]}
  itself: {targets: a, when: steps.itself.status == "failed", do: host.info}
  each: {needs: [reads], decide: [{else: {a: "${steps.reads.output.matches}"}}]}
