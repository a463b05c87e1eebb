playbook: circles
version: 1
targets: {all: {select: "true"}}
steps:
  a: {do: host.info, targets: all, needs: [b]}
  b: {do: host.info, targets: all, needs: [a]}
  p: {do: host.info, targets: all, needs: [q]}
  q: {do: host.info, targets: all, needs: [p]}
  behind: {do: host.info, targets: all, needs: [q, b]}
  self: {do: host.info, targets: all, needs: [self]}
  turn: {loop: {while: "true", max: 3, body: {one: {do: host.info, targets: all, needs: [two]}, two: {do: host.info, targets: all, needs: [one]}}}}
  round: {needs: [first], loop: {while: "true", max: 3, body: {look: {do: host.info, targets: all}}}}
  first: {do: host.info, targets: all, needs: [round]}
  other: {do: host.info, targets: al, when: inputs.nope == 1}
