playbook: retry-doubt
fleet: {a1: , a2: }
inputs: {hosts: [a1, a2]}
fakes: {isolate: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}
cases:
  only what is in doubt is left:
    meanwhile: [{at: 10m, retry: {}, refused: may have been done}]
    expect: {run: failed}
