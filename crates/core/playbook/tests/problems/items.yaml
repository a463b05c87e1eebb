# What a step's tasks gave is read one by one: some gave nothing, and a step may have none.
playbook: items
version: 1
inputs: {n: {type: int, default: 1}, ids: {type: list<string>, default: []}}
targets: {all: {select: "true"}}
steps:
  a: {do: file.find, targets: all, with: {roots: [/tmp], globs: ["*.sh"]}, on_failure: continue}
  map: {needs: [a.done], notify: {to: ["log:x"], text: "${steps.a.items.map(i, i.output.matches)}"}}
  first: {needs: [a.done], notify: {to: ["log:x"], text: "${steps.a.items[0].output.matches}"}}
  wrong: {needs: [a.done], when: "steps.a.items.filter(i, i.status != 'failed').exists(i, i.output.truncated)", notify: {to: ["log:x"], text: x}}
  each: {needs: [a.done], foreach: {in: steps.a.items, as: one}, do: http.call, with: {connection: c, method: GET, path: "/${one.output.visited}"}}
  rule: {needs: [a.done], decide: [{when: "steps.a.items.exists(i, i.status == 'succeeded')", set: {x: 1}}, {else: {x: "${steps.a.items[0].output.visited}"}}]}
  some: {do: host.info, targets: all, when: target.os == "linux"}
  cpus: {needs: [some], decide: [{else: {cpus: "${steps.some.items.map(i, i.output.cpus)}"}}]}
  late: {do: host.info, targets: all, when: inputs.n > 1}
  none: {needs: [late.done], decide: [{else: {id: "${steps.late.items[0].target.id}"}}]}
  calls: {foreach: {in: inputs.ids, as: id}, do: http.call, with: {connection: c, method: GET, path: "/${id}"}}
  empty: {needs: [calls], decide: [{else: {first: "${steps.calls.ok[0].item}"}}]}
  went_wrong: {needs: [a.done], decide: [{else: {first: "${steps.a.failed[0].target.id}", asked: "${size(steps.a.failed) > 0 ? steps.a.failed[0].target.id : ''}"}}]}
finally:
  tell: {notify: {to: ["log:x"], text: "${steps.cpus.output.cpus} ${steps.calls.items.map(i, i.output.status)}"}}
outputs: {x: "${steps.a.items.map(i, i.output.matches)}"}
