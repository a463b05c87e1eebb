playbook: settled-skipped
fleet: {a1: , a2: }
inputs: {hosts: [a1, a2]}
fakes:
  isolate: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
  collect: {output: {}}
cases:
  settled as done, and tried again:
    meanwhile: [{at: 10m, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 20m, retry: {}}]
    expect: {run: succeeded, steps: {isolate: succeeded, collect: {hosts: {a1: succeeded, a2: succeeded}}}}
  done again, for comparison:
    fakes: {isolate: [{host: a1, attempts: [{fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}]}
    meanwhile: [{at: 20m, retry: {unknown: true}}]
    expect: {run: succeeded, steps: {isolate: succeeded, collect: {hosts: {a1: succeeded, a2: succeeded}}}}
  settled while the run goes on:
    fakes: {isolate: [{host: a2, output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}, after: 20s}]}
    meanwhile: [{at: 10s, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 1m, retry: {}, refused: nothing}]
    expect: {run: succeeded, steps: {isolate: succeeded, collect: {hosts: {a1: succeeded, a2: succeeded}}}}
