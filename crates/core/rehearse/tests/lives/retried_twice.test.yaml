playbook: retried-twice
fleet: {a0: , a1: , a2: }
inputs: {hosts: [a0, a1, a2]}
fakes:
  find: [{host: a0, output: {}}, {host: a1, attempts: [{error: busy}, {output: {}, after: 20s}]}, {host: a2, attempts: [{error: busy}, {error: busy}, {output: {}}]}]
  look: {output: {}}
  isolate: {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}
  call: {attempts: [{error: busy, after: 10s}, {error: busy, after: 10s}, {output: {status: 200}}]}
cases:
  every host comes in the end:
    meanwhile: [{at: 10m, retry: {}}, {at: 20m, retry: {}}, {at: 30m, retry: {}, refused: nothing}]
    expect: {run: succeeded, steps: {look: {hosts: {a0: succeeded, a1: succeeded, a2: succeeded}}, isolate: {hosts: {a0: succeeded, a1: succeeded, a2: succeeded}}}}
