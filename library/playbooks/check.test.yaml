# Every branch of check.
playbook: check
fleet: {a1: , b2: }
inputs: {hosts: [a1, b2]}
fakes:
  check: {output: {findings: []}}
  judge: {output: {verdict: clean, findings: []}}

cases:
  no alert is raised unless it is asked for:
    expect:
      run: succeeded
      asked: [{step: judge, with: {step: check, alert: false}}]
      outputs: {verdict: clean}

  own checks are passed on:
    inputs: {hosts: [a1], checks: "ruleset://ours"}
    expect: {run: succeeded, asked: [{step: check, with: {checks: "ruleset://ours"}}]}

  hosts that fail are judged all the same:
    fakes: {check: {error: unsupported}, judge: {output: {verdict: incomplete, findings: []}}}
    expect: {run: succeeded, steps: {check: failed}, outputs: {verdict: incomplete}}

  without a judgement the run fails:
    fakes: {judge: {error: unavailable}}
    expect: {run: failed}
