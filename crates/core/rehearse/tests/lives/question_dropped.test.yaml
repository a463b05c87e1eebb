playbook: question-dropped
fakes:
  call: {attempts: [{error: busy, after: 10s}, {output: {status: 200}}]}
  go: {output: {status: 200}}
people: {well: {by: ann, fill: {n: 1}, after: 5m, reason: x}}
cases:
  a question that was dropped is asked again:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, steps: {well: succeeded, go: succeeded}}
