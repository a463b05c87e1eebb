playbook: told-skipped
fleet: {a0: , a1: }
inputs: {hosts: [a0, a1]}
fakes: {cut: [{host: a0, attempts: [{error: busy}, {output: {}}]}, {output: {}}]}
cases:
  x:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, notified: [{to: "log:a0", times: 1}]}
