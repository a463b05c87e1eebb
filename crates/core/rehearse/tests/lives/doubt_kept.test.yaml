playbook: doubt-kept
fleet: {a1: {offline: {from: 100s, until: 5h}}, a2: }
inputs: {hosts: [a1, a2]}
fakes: {isolate: [{host: a1, fault: lost}, {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}]}
cases:
  what may have been done stays unknown where it could not be tried again:
    meanwhile: [{at: 10m, retry: {unknown: true}}]
    expect: {run: failed, steps: {isolate: {hosts: {a1: unknown}}}}
  and a plain retry never repeats it:
    meanwhile: [{at: 10m, retry: {unknown: true}}, {at: 6h, retry: {}, refused: may have been done}]
    expect: {run: failed, asked: [{step: isolate, host: a1, times: 1}]}
