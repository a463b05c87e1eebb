playbook: gate-retried
fleet: {a1: , a2: , a3: }
inputs: {hosts: [a1, a2, a3]}
fakes:
  find: [{host: a1, attempts: [{error: busy}, {output: {}}]}, {output: {}}]
  look: {output: {}}
people: {look: {by: ann, approve: fine, after: 20m}}
cases:
  retried while people are asked:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, steps: {look: {hosts: {a1: succeeded, a2: succeeded, a3: succeeded}}}}
  a pause asks again:
    meanwhile: [{at: 10m, retry: {}}, {at: 30m, pause: x}, {at: 31m, resume: true}]
    expect: {run: succeeded, steps: {look: {hosts: {a1: succeeded, a2: succeeded, a3: succeeded}}}}
