playbook: doubt-in-wave
fleet: {a0: , a1: , a2: , a3: }
inputs: {hosts: [a0, a1, a2, a3]}
fakes:
  isolate: [{host: a0, fault: lost}, {host: a1, attempts: [{error: busy, after: 20s}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
cases:
  a task in doubt keeps no other of its wave from being tried again:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: failed, steps: {isolate: {hosts: {a1: succeeded}}}}
