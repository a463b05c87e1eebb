playbook: cleanup
fleet: {a1: , a2: {offline: {from: 5s, until: 20m}}}
inputs: {hosts: [a1, a2]}
fakes: {find: [{host: a1, output: {}, after: 10s}, {output: {}}], release: {output: {released: true}}}
cases:
  the limit is not one of finally:
    expect: {run: succeeded, steps: {find: succeeded, release: succeeded}}
  a run that failed before has failed:
    fakes: {find: [{host: a1, error: io, after: 10s}, {output: {}}]}
    expect: {run: failed, steps: {find: failed, release: succeeded}}
