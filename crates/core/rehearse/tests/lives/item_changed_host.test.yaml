playbook: item-changed-host
fleet: {a0: , a1: , a2: }
inputs: {hosts: [a0, a1, a2]}
fakes:
  find: [{host: a0, attempts: [{error: busy}, {error: busy}, {output: {}}]}, {output: {}}]
  isolate: [{host: a1, attempts: [{error: busy}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]
cases:
  each host is isolated once:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, asked: [{step: isolate, host: a0, times: 1}]}
