playbook: settled-apart-each
fleet: {a1: , a2: }
inputs: {hosts: [a1, a2]}
fakes:
  isolate: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
  collect: {output: {}}
  other: {attempts: [{error: refused}, {output: {status: 200}}]}
cases:
  all at once:
    meanwhile: [{at: 10m, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 20m, retry: {}}]
    expect: {run: succeeded, steps: {isolate: succeeded, collect: {hosts: {a1: succeeded, a2: succeeded}}}}
  one step first:
    meanwhile: [{at: 10m, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 20m, retry: {step: other}}, {at: 30m, retry: {}}]
    expect: {run: succeeded, steps: {isolate: succeeded, collect: {hosts: {a1: succeeded, a2: succeeded}}}}
