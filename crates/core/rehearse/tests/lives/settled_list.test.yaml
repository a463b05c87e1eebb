playbook: settled-list
fleet: {a1: , a2: }
inputs: {hosts: [a1, a2]}
fakes:
  isolate: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
  look: {output: {}}
  ticket: {output: {status: 200}}
cases:
  settled and tried again:
    meanwhile: [{at: 10m, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 20m, retry: {}}]
    expect: {run: succeeded, steps: {look: {hosts: {a1: succeeded}}}, asked: [{step: ticket, item: a1, times: 1}]}
