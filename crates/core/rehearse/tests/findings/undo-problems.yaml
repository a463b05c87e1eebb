playbook: undoing
fleet: {a: {}, b: {}}
inputs: {hosts: [a, b]}
fakes:
  undo-look: {output: {status: 200}}
  notify-block: {output: {}}
  undo-hold: {output: {isolated: true}}
  undo-hol: {output: {released: true}}
  block: {output: {status: 1}, attempts: [{output: {status: 200}}]}
people:
  undo-block: {by: ann, approve: ok}
  notify-look: {by: ann, approve: ok}
cases:
  one:
    meanwhile:
      - {at: 1m}
      - {cancel: now}
      - {at: 1m, cancel: it, pause: it}
      - {at: 1m, resume: false}
      - {at: 1m, retry: {step: undo-look}}
      - {at: 1m, retry: {stp: hold}}
      - {at: soon, rollback: it}
      - {at: 1m, settle: {step: hold}}
      - {at: 1m, settle: {step: hold, host: a, item: 1, as: succeeded, reason: x}}
      - {at: 1m, settle: {step: hold, host: c, as: succeeded, reason: x}}
      - {at: 1m, settle: {step: hold, as: done, reason: x}}
    expect:
      run: failed
      steps: {undo-hold-1: failed, undo-hold-2: failed}
      order: [notify-hold]
      asked: [{action: host.release}, {action: host.scan}]
      approvals: {notify-nothing: approved}
