playbook: retry-question
fleet: {a1: }
inputs: {hosts: [a1]}
fakes: {isolate: {fault: lost, after: 10s}}
people: {well: {by: ann, deny: not now, after: 1s}}
cases:
  nobody is asked again for a run that has failed all the same:
    meanwhile: [{at: 10m, retry: {step: well}, refused: may have been done}]
    expect: {run: failed, approvals: {well: {status: denied, times: 1}}}
