playbook: queue-held
fleet: {a1: {offline: {from: 5m, until: 3h}}}
inputs: {hosts: [a1]}
cases:
  in the first place:
    fleet: {a1: {offline: {until: 3h}}}
    fakes: {save: {output: {}}, look: {output: {}}}
    expect: {run: succeeded, steps: {look: succeeded}}
  tried again:
    fakes: {save: {attempts: [{error: busy}, {output: {}}]}, look: {attempts: [{error: busy}, {output: {}}]}}
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, steps: {look: succeeded}}
