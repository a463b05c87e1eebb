# Every branch of check-containers.
playbook: check-containers
fleet: {a1: }
inputs: {hosts: [a1], containers: [{host: a1, name: shop/web-0}, {host: b2, name: shop/web-1}]}
fakes:
  check: {output: {findings: []}}
  judge: {output: {verdict: clean, findings: []}}

cases:
  a host gets only its own containers:
    expect: {run: succeeded, asked: [{step: check, with: {containers: [shop/web-0]}}], outputs: {verdict: clean}}

  hosts that fail are judged all the same:
    fakes: {check: {error: unsupported}, judge: {output: {verdict: incomplete, findings: []}}}
    expect: {run: succeeded, steps: {check: failed}, outputs: {verdict: incomplete}}
