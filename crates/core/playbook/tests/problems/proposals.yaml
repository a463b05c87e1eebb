# What is proposed helps.
playbook: proposals
version: 1
inputs: {ids: {type: list<string>, min: 1}}
steps:
  tries: {loop: {while: round.index < 2, max: 3, body: {try: {do: http.call, with: {connection: x, method: GET, path: /x}}}}}
  never: {needs: [tries.failed], notify: {to: ["log:x"], text: x}}
  calls: {foreach: {in: inputs.ids, as: id}, do: http.call, with: {connection: "${id}", method: GET, path: /x}}
  field: {needs: [calls], notify: {to: ["log:x"], text: "${steps.calls.items.json}"}}
  bad: {do: http.call, with: {connection: x, method: GET, path: /x}, on_failure: continue}
  why: {needs: [bad.failed], notify: {to: ["log:x"], text: "${steps.bad.output.status} ${steps.late.status}"}}
  late: {needs: [why], notify: {to: ["log:x"], text: x}}
