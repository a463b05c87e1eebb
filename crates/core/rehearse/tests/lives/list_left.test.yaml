playbook: list-left
fleet: {a0: , a1: , a2: }
inputs: {hosts: [a0, a1, a2]}
fakes:
  find: [{host: a0, attempts: [{error: busy}, {output: {}}]}, {output: {}}]
  block: [{item: a1, attempts: [{error: refused}, {output: {status: 200}}]}, {output: {status: 200}}]
cases:
  both at once:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, asked: [{step: block, item: a0, times: 1}, {step: block, item: a2, times: 1}]}
  one after the other:
    meanwhile: [{at: 10m, retry: {step: find}}, {at: 20m, retry: {}}]
    expect: {run: succeeded, asked: [{step: block, item: a0, times: 1}, {step: block, item: a2, times: 1}]}
