playbook: limit-in-delay
fakes: {a: {output: {status: 200}, after: 6m}, b: {output: {status: 200}}}
cases:
  the limit passes during a delay:
    meanwhile: [{at: 1h, retry: {}}]
    expect: {run: succeeded, steps: {b: succeeded}}
