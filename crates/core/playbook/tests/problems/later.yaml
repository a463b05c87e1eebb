playbook: later
version: 1
triggers: [{schedule: "0 25 * * *"}, {event: detection_finding, schedule: "0 6 * * *"}, {webhook: Up, when: "true"}]
limits: {lock: {on_conflict: wait}, concurrency: {key: x}}
steps:
  a: {do: host.info, targets: all, gate: {when: "true", approve: {quorum: 0, on_expiry: escalate}}, compensate: {do: host.inf}}
  b: {notify: {to: [x]}}
  c: {score: [{add: lots, when: "true"}], targets: all}
  d: {ask: {form: {n: {type: number}}}}
  e: {wait_event: {event: Detection}}
  f: {playbook: {name: Bad Name}, strategy: {waves: [0, 101%]}}
  g: {loop: {while: "true", max: 200, body: {x: {do: host.info, targets: all}}}}
  h: {loop: {while: steps.x.output.n > 0, max: 2, body: {x: {do: host.info, targets: all, needs: [y]}}}, do: host.info}
  i: {do: host.info, targets: all, on_failure: {compensate: [nobody, q, r], notify: ["log:soc"]}}
  j: {do: host.info, decide: []}
  k: {do: host.info, targets: all, probe: {do: host.info, excpect: "true"}}
  l: {do: host.info, targets: all, probe: {do: host.release, expect: output.released}}
  m: {do: host.info, targets: all, probe: {do: host.info, expect: output.hostnam == "x"}}
  n: {do: host.info, targets: all, probe: {do: http.call, with: {connection: x, method: "${inputs.m}", path: /}, expect: "true"}}
  o: {notify: {to: ["log:x"], text: x}, probe: {do: host.info, expect: "true"}}
  p: {do: host.info, targets: all, probe: {do: http.call, with: {connection: x, method: GET, path: /}, expect: "true"}}
  q: {decide: [{else: {x: 1}}]}
  r: {do: host.info, targets: all}
targets: {all: {hosts: ["a"]}}
