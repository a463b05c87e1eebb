playbook: out-of-time
fleet: {a1: , a2: {offline: {until: 35m}}}
fakes: {look: {output: {}}, list: {output: {}}}
cases:
  a run that was out of time goes on where it stood:
    meanwhile: [{at: 40m, retry: {}}]
    expect:
      run: succeeded
      steps: {list: {hosts: {a1: succeeded, a2: succeeded}}}
      asked: [{step: look, host: a1, times: 1}, {step: list, host: a1, times: 1}]
  one that people cancelled does not:
    meanwhile: [{at: 10m, cancel: enough}, {at: 40m, retry: {}, refused: is not tried again}]
    expect: {run: cancelled}
