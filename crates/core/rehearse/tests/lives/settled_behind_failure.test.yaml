playbook: settled-behind-failure
fleet: {a1: , a2: }
inputs: {hosts: [a1, a2]}
fakes:
  isolate: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
  ticket: [{item: a2, attempts: [{error: refused}, {output: {status: 200}}]}, {output: {status: 200}}]
cases:
  the step had failed:
    meanwhile: [{at: 10m, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 20m, retry: {}}]
    expect: {run: succeeded, asked: [{step: ticket, item: a1, times: 1}, {step: ticket, item: a2, times: 2}]}
  the step had ended well:
    fakes: {ticket: {output: {status: 200}}}
    meanwhile: [{at: 10m, settle: {step: isolate, host: a1, as: succeeded, reason: seen}}, {at: 20m, retry: {}}]
    expect: {run: succeeded, asked: [{step: ticket, item: a1, times: 1}, {step: ticket, item: a2, times: 1}]}
