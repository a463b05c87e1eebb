playbook: doubt
fleet: {a1: , a2: , a3: }
inputs: {hosts: [a1, a2, a3]}
fakes:
  isolate: {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}
cases:
  what nobody knows to be isolated is not isolated:
    fakes: {isolate: {fault: lost}}
    expect: {run: failed, steps: {isolate: unknown, told: skipped}}
  as many as may fail may be in doubt:
    fakes:
      isolate:
        - {host: a1, fault: lost}
        - {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}
    expect: {run: succeeded, steps: {isolate: succeeded}}
