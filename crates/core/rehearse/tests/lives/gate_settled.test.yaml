playbook: gate-settled
fleet: {a1: , a2: , a3: }
inputs: {hosts: [a1, a2, a3]}
fakes:
  isolate: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
  look: {output: {}}
people: {look: {by: ann, approve: fine, after: 20m}}
cases:
  settled while people are asked:
    meanwhile: [{at: 10m, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}]
    expect: {run: succeeded, steps: {look: {hosts: {a1: succeeded, a2: succeeded, a3: succeeded}}}}
