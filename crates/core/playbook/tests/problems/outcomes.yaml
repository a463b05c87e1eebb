# What a step gives in some cases only: not in every round of a loop, not by every rule, not for any item.
playbook: outcomes
version: 1
inputs: {n: {type: int, default: 1}, go: {type: bool, default: false}, ids: {type: list<string>, min: 1}}
steps:
  wait: {loop: {while: steps.look.output.json.state != "done", max: 3, body: {look: {do: http.call, with: {connection: x, method: GET, path: /x}}}}}
  poll: {loop: {while: inputs.go, max: 3, body: {look: {do: http.call, with: {connection: x, method: GET, path: /x}}}}}
  seen: {needs: [poll], notify: {to: ["log:x"], text: "${steps.poll.output.look.status}"}}
  tries: {loop: {while: round.index < 2, max: 3, body: {try: {do: http.call, with: {connection: x, method: GET, path: /x}, on_failure: continue}}}}
  tried: {needs: [tries], when: steps.tries.output.try.status == 200, notify: {to: ["log:x"], text: x}}
  verdict: {decide: [{when: inputs.n > 0, set: {action: block, why: big}}, {else: {action: watch}}]}
  tell: {needs: [verdict], notify: {to: ["log:x"], text: "${steps.verdict.output.why}"}}
  told: {needs: [tell], notify: {to: ["log:x"], text: "${steps.tell.output.id}"}}
  calls: {foreach: {in: inputs.ids, as: id}, do: http.call, with: {connection: "${id}", method: GET, path: /x}, on_failure: continue}
  first: {needs: [calls.done], notify: {to: ["log:x"], text: "${size(steps.calls.items) > 0 ? steps.calls.ok[0].output.status : 0}"}}
