playbook: list-parameters
fleet: {a0: , a1: , a2: }
inputs: {hosts: [a0, a1, a2]}
fakes:
  find: [{host: a0, attempts: [{error: busy}, {output: {}}]}, {output: {}}]
  count: {output: {status: 200}}
  once: {output: {status: 200}}
cases:
  new items with what is shared:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, steps: {once: succeeded}, asked: [{step: count, with: {path: /n/2}, times: 2}, {step: count, with: {path: /n/3}, times: 1}]}
