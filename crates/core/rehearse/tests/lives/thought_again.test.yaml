playbook: thought-again
fleet: {a0: , a1: , a2: , a3: }
inputs: {hosts: [a0, a1, a2, a3]}
fakes:
  find: [{host: a0, attempts: [{error: busy}, {output: {}, after: 5m}]}, {output: {}}]
  block: [{item: a2, attempts: [{error: refused}, {output: {status: 200}, after: 30s}]}, {output: {status: 200}}]
cases:
  what thinks again is waited for:
    meanwhile: [{at: 10m, retry: {}}]
    expect:
      run: succeeded
      asked: [{step: block, item: a1, times: 1}, {step: block, item: a2, times: 2}, {step: block, item: a3, times: 1}]
