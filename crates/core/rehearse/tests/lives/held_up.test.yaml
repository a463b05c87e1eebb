playbook: held-up
fleet: {a0: , a1: , a2: }
inputs: {hosts: [a0, a1, a2]}
fakes:
  find: [{host: a0, attempts: [{error: busy}, {error: busy}, {error: busy}]}, {output: {}}]
cases:
  a host that fails again:
    meanwhile: [{at: 10m, retry: {}}, {at: 20m, retry: {}}]
    expect: {run: failed, steps: {find: {hosts: {a0: failed, a1: succeeded, a2: succeeded}}}}
