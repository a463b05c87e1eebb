playbook: again
fleet: {a0: , a1: , a2: }
inputs: {hosts: [a0, a1, a2]}
fakes:
  look: [{host: a2, attempts: [{error: busy}, {output: {}, after: 20s}]}, {output: {}}]
cases:
  a host that was skipped comes with a later retry:
    fakes: {isolate: [{host: a1, attempts: [{error: busy}, {error: busy}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}
    meanwhile: [{at: 10m, retry: {}}, {at: 20m, retry: {}}]
    expect: {run: succeeded, asked: [{step: isolate, host: a2, times: 1}]}
  a task in doubt keeps no other from being tried again:
    fakes: {isolate: [{host: a0, fault: lost, after: 3s}, {host: a1, attempts: [{error: busy}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: failed, steps: {isolate: {status: unknown, hosts: {a1: succeeded, a2: succeeded}}}}
