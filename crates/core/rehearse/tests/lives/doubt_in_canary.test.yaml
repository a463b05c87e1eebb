playbook: doubt-in-canary
fleet: {a1: , a2: , a3: }
inputs: {hosts: [a1, a2, a3]}
cases:
  one in doubt in a canary fails it however its tasks are let go:
    fakes:
      at_once: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
      in_turn: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
    expect: {run: succeeded, steps: {at_once: {status: failed}, in_turn: {status: failed}}}
