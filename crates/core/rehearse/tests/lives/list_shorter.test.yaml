playbook: list-shorter
fleet: {a0: , a1: , a2: , a3: }
inputs: {hosts: [a0, a1, a2, a3]}
fakes:
  find: {attempts: [{error: busy}, {output: {}}]}
  ticket: [{item: a1, attempts: [{error: refused}, {output: {status: 200}}]}, {output: {status: 200}}]
cases:
  a list that is shorter after the retry:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, took: {at_most: 1h}}
