playbook: wait-dropped
fakes:
  call: {attempts: [{error: busy, after: 10s}, {output: {status: 200}}]}
cases:
  a wait that was dropped is waited again:
    events: [{at: 20m, event: {class_uid: 2004}}]
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, steps: {wait: succeeded, told: succeeded}}
