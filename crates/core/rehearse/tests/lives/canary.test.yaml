playbook: canary
fleet: {a1: , a2: , a3: }
inputs: {hosts: [a1, a2, a3]}
cases:
  one failure in a canary fails it however its tasks are let go:
    fakes:
      at_once: [{host: a1, error: io}, {output: {}}]
      in_turn: [{host: a1, error: io}, {output: {}}]
    expect: {run: succeeded, steps: {at_once: {status: failed, reason: "the canary"}, in_turn: {status: failed, reason: "the canary"}}}
