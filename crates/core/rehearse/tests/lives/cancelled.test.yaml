playbook: cancelled
fleet: {a0: , a1: }
inputs: {hosts: [a0, a1]}
fakes: {isolate: {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}, look: {fault: silent}}
cases:
  the limit undoes nothing of what people cancelled before:
    meanwhile: [{at: 295s, cancel: enough}]
    expect: {run: cancelled, reason: enough, steps: {look: cancelled}}
