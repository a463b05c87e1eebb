playbook: settled-forgiven
fleet: {a1: , a2: , a3: }
inputs: {hosts: [a1, a2, a3]}
fakes:
  isolate: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
  collect: {output: {}}
cases:
  settled as done, and tried again:
    meanwhile: [{at: 10m, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 20m, retry: {}}]
    expect: {run: succeeded, steps: {isolate: succeeded, collect: {hosts: {a1: succeeded, a2: succeeded}}}}
