playbook: each-skipped
fleet: {a0: , a1: , a2: }
inputs: {hosts: [a0, a1, a2]}
fakes:
  find: [{host: a0, attempts: [{error: busy}, {output: {}}]}, {output: {}}]
  block: {output: {status: 200}}
  allow: {output: {status: 200}}
cases:
  x:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, asked: [{step: block, item: a0, times: 1},{step: allow, item: {target: {id: a0}}, times: 1}]}
