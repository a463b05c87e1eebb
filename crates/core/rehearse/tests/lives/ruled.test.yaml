playbook: ruled
fleet: {a0: , a1: , a2: }
inputs: {hosts: [a0, a1, a2]}
cases:
  what is in doubt stops the next wave where a failure would:
    fakes: {isolate: [{host: a0, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}
    expect: {run: failed, asked: [{step: isolate, host: a1, times: 0}]}
