playbook: settled-meanwhile
fleet: {a1: , a2: }
inputs: {hosts: [a1, a2]}
fakes:
  isolate: [{host: a1, fault: lost, after: 1s}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
  ticket: {output: {status: 200}, after: 25s}
cases:
  settled while the tickets are written:
    meanwhile: [{at: 30s, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 20m, retry: {}}]
    expect: {run: succeeded, asked: [{step: ticket, item: a1, times: 1}]}
  settled after:
    meanwhile: [{at: 10m, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 20m, retry: {}}]
    expect: {run: succeeded, asked: [{step: ticket, item: a1, times: 1}]}
