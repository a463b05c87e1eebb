playbook: guards
version: 1
inputs: {n: {type: int, default: 1}}
targets: {all: {select: "true"}}
steps:
  a: {when: inputs.n > 1, decide: [{else: {x: 1}}]}
  wrong: {needs: [a.done], when: steps.a.status == "skipped", notify: {to: ["log:x"], text: "${steps.a.output.x}"}}
  either: {needs: [a.done], when: steps.a.status == "succeeded" || steps.a.output.x > 0, notify: {to: ["log:x"], text: x}}
  rule: {needs: [a.done], decide: [{when: steps.a.status == "succeeded", set: {x: 1}}, {else: {x: "${steps.a.output.x}"}}]}
  siem: {do: http.call, with: {connection: siem, method: GET, path: /x}, on_failure: continue}
  verdict: {needs: [siem.done], decide: [{when: steps.siem.output.json.bad, set: {v: bad}}, {else: {v: good}}]}
  behind: {needs: [siem], decide: [{else: {x: 1}}]}
  far: {needs: [behind.done], notify: {to: ["log:x"], text: "${steps.behind.output.x}"}}
  ps: {do: process.list, targets: all, when: target.os == "linux"}
  again: {needs: [ps.done], targets: all, when: size(steps.ps.here.output.processes) > 0, do: host.info}
  # Where no host has anything, `kill` is skipped, and so is what needs it.
  kill: {needs: [ps], targets: all, when: size(steps.ps.here.output.processes) > 9, do: host.info}
  sum: {needs: [kill], decide: [{else: {x: 1}}]}
  behind_all: {needs: [sum.done], notify: {to: ["log:x"], text: "${steps.sum.output.x}"}}
  # Other conditions than that of `a`.
  other: {needs: [a.done], when: inputs.n > 0, notify: {to: ["log:x"], text: "${inputs.n < 2 ? steps.a.output.x : 0}"}}
  opposite: {needs: [a.done], when: "!(inputs.n > 1)", notify: {to: ["log:x"], text: "${steps.a.output.x}"}}
  some: {decide: [{when: inputs.n > 5, set: {v: bad, hours: 4}}, {else: {v: good}}]}
  known: {needs: [some, siem.done], when: steps.some.output.v == "bad", notify: {to: ["log:x"], text: "${steps.siem.output.status}"}}
finally:
  tell: {notify: {to: ["log:x"], text: "${steps.a.output.x}"}}
# A run whose outputs cannot be made has failed.
outputs: {x: "${steps.a.output.x}", siem: "${steps.siem.output.status}", hours: "${steps.some.output.hours}"}
