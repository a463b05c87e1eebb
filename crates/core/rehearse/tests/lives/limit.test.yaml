playbook: limit
fleet: {a0: }
inputs: {hosts: [a0]}
fakes:
  look: {fault: silent}
  call: {attempts: [{error: busy, after: 295s}, {output: {status: 200}}]}
people: {decide: []}
cases:
  a retry has its time whenever it is:
    meanwhile: [{at: 303s, retry: {}}]
    expect: {run: cancelled, took: {at_most: 12m}}
