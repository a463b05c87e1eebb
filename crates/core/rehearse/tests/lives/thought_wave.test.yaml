playbook: thought-wave
fleet: {a0: , a1: , a2: , a3: }
inputs: {hosts: [a0, a1, a2, a3]}
fakes:
  find: [{host: a3, attempts: [{error: busy}, {output: {}, after: 5m}]}, {output: {}}]
  isolate: [{host: a1, attempts: [{error: refused}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}, after: 30s}]}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
cases:
  the next wave waits for what thinks again:
    meanwhile: [{at: 10m, retry: {}}]
    expect:
      run: succeeded
      steps: {isolate: {status: succeeded, hosts: {a0: succeeded, a1: succeeded, a2: succeeded, a3: succeeded}}}
