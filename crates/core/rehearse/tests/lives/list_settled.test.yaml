playbook: list-settled
fleet: {a0: , a1: , a2: , a3: }
inputs: {hosts: [a0, a1, a2, a3]}
fakes:
  isolate: [{host: [a0, a1], fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
  ticket: {output: {status: 200}}
cases:
  settled during the soak:
    meanwhile: [{at: 10m, settle: {step: isolate, host: a0, as: succeeded, reason: seen}}]
    expect: {run: succeeded, took: {at_most: 2h}, asked: [{step: ticket, item: a0, times: 1}, {step: ticket, item: a1, times: 1}]}
