playbook: never-whole
fleet: {a1: {labels: {root: /a}}, a2: {labels: {root: /a}}, a3: }
inputs: {hosts: [a1, a2, a3]}
fakes:
  find: [{host: a1, attempts: [{error: busy}, {output: {}}]}, {output: {}}]
cases:
  one that can never run keeps no other from being tried again:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: failed, steps: {find: {hosts: {a1: succeeded}}}}
