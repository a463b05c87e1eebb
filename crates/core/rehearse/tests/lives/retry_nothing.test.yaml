playbook: retry-nothing
fleet: {a1: }
inputs: {hosts: [a1]}
fakes: {look: {output: {}}}
cases:
  nothing failed:
    meanwhile: [{at: 10m, retry: {}, refused: nothing}, {at: 20m, retry: {}, refused: nothing}]
    expect: {run: succeeded, notified: [{to: "log:soc", times: 1}]}
