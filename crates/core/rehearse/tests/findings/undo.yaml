playbook: undoing
fleet: {a: {}, b: {}}
inputs: {hosts: [a, b]}
fakes:
  hold: {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}
  block: {output: {status: 200}}
  look: {output: {status: 200}}
people: {hold: [{by: ann, approve: it burns}, {by: eve, approve: it does}]}
cases:
  a failure undoes what it names and tells:
    fakes:
      look: {output: {status: 503}}
      undo-block: {output: {status: 204}, after: 3s}
      notify-look: {attempts: [{error: busy}]}
    expect:
      run: failed
      steps: {look: failed, undo-block: {status: succeeded, tasks: 1}, notify-look: failed}
      order: [block, look, notify-look, undo-block]
      asked:
        - {step: undo-block, with: {method: DELETE}, times: 1}
        - {action: http.call, times: 3}
      notified: [{to: "slack:#soc", text: step look failed, times: 1}]
  what is over is rolled back, as the gate lets it, and once more:
    fakes:
      undo-hold: [{host: a, output: {released: true}}, {host: b, error: busy}]
      undo-block: {fault: lost}
    people:
      undo-hold: [{by: bob, approve: it is over}, {by: eve, approve: it is}]
    meanwhile:
      - {at: 10m, rollback: a false alarm, by: zoe}
      - {at: 20m, settle: {step: undo-block, as: succeeded, reason: the switch says so}}
      - {at: 30m, retry: {step: undo-hold}}
      - {at: 40m, retry: {step: hold}, refused: was rolled back}
      - {at: 50m, retry: {step: undo-block}, refused: nothing of run}
    expect:
      run: succeeded
      steps:
        hold: {hosts: {a: succeeded, b: succeeded}}
        undo-hold: {status: failed, hosts: {a: succeeded, b: {status: failed, error: busy, attempts: 2}}}
        undo-block: succeeded
      approvals: {undo-hold: {status: approved, hosts: [a, b], times: 1}}
  it is paused, goes on, is cancelled and undone:
    fakes:
      block: {output: {status: 200}, after: 20s}
      undo-hold: {output: {released: true}}
      undo-block: {output: {status: 204}}
    people:
      undo-hold: [{by: ann, approve: as before}, {by: eve, approve: so it is}]
    meanwhile:
      - {at: 5s, pause: wait}
      - {at: 1h, resume: true}
      - {at: 1h500ms, cancel_and_rollback: not ours}
      - {at: 2h, cancel: too late, refused: is over}
    expect:
      run: cancelled
      reason: not ours
      steps: {look: cancelled, undo-hold: succeeded}
      took: {at_least: 1h}
  what nobody knows is tried again:
    fakes: {block: {attempts: [{fault: lost}, {output: {status: 200}}]}}
    meanwhile:
      - {at: 1m, retry: {}, refused: may have been done}
      - {at: 2m, retry: {unknown: true}}
      - {at: 3m, retry: {step: undo-hold}, refused: no step `undo-hold` yet}
    expect: {run: succeeded, steps: {block: {status: succeeded, output: {status: 200}}}}
  what does not hold:
    meanwhile:
      - {at: 1500ms, cancel: stop}
      - {at: 1m, cancel: stop again}
      - {at: 2m, pause: it, refused: nobody knows}
      - {at: 3m, settle: {step: hold, as: failed, reason: seen}}
      - {at: 3m, settle: {step: hold, host: a, as: failed, reason: seen}}
      - {at: 4m, rollback: all of it, refused: not so}
    people:
      undo-hold: {by: bob, deny: leave it}
    expect:
      run: succeeded
      steps: {undo-block: succeeded, notify-look: succeeded}
      order: [undo-hold, undo-block]
      asked: [{step: undo-hold, host: a}]
