playbook: waves
fleet: {a0: , a1: , a2: , a3: }
inputs: {hosts: [a0, a1, a2, a3]}
cases:
  a step that stops for one in doubt says so:
    fakes: {isolate: [{host: a0, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}
    expect: {run: failed, steps: {isolate: {status: failed, reason: may have been done}}}
