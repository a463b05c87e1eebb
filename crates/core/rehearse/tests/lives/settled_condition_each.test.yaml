playbook: settled-condition-each
fleet: {a1: , a2: , a3: }
inputs: {hosts: [a1, a2, a3]}
fakes:
  isolate: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
  whole: {output: {status: 200}}
cases:
  x:
    meanwhile: [{at: 2h, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 3h, retry: {}}]
    expect: {run: succeeded, steps: {whole: succeeded}}
