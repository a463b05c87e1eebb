# What is declared wrongly is told once, and not again where it is used.
playbook: declared
version: 1
triggers: [{event: detection_finding}]
inputs:
  hosts: list<host>
  many: {type: int, default: x}
  who: {type: string, from: "${event.}"}
targets:
  all: "${inputs.hosts}"
  some: {hosts: "${inputs.hosts}", select: "true"}
steps:
  first: {decide: [{else: {x: 1}}, {when: inputs.many > 1, set: {x: 2}}]}
  shape: {decide: [{when: inputs.many > 1, st: {y: 2}}, {else: {z: "${1 +}"}}]}
  form: {ask: {roles: [lead], expires: 1h, form: {m: {type: strin}}}}
  two: {needs: [first], do: host.info, notify: {to: ["log:x"], text: x}, targets: all, when: target.os == "linux"}
  use:
    needs: [two, shape, form]
    targets: all
    do: host.info
    when: steps.first.output.x == 1 && steps.two.here.output.os == "x" && steps.shape.output.y == steps.shape.output.z && steps.form.output.m == "x"
  more: {do: host.info, targets: some, when: inputs.who != "x"}
