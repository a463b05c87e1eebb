playbook: told-again
fleet: {a0: , a1: , a2: }
inputs: {hosts: [a0, a1, a2]}
fakes:
  find: [{host: a0, attempts: [{error: busy}, {output: {}}]}, {output: {}}]
  told: [{with: {to: "log:a1"}, attempts: [{error: unreachable}, {output: {}}]}, {output: {}}]
cases:
  each owner is told once:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, notified: [{to: "log:a0", times: 1}, {to: "log:a2", times: 1}]}
