playbook: hold
fleet:
  a: {labels: {criticality: critical}}
  b: {}
inputs: {hosts: [a, b]}
fakes:
  hold: {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}
  block: {output: {status: 200}}
  free: {output: {released: true}}
  rounds_1_look: {error: busy}
  rounds_2_look: {output: {status: 200}}
people:
  hold:
    - {by: ann, approve: it burns}
    - {by: bob, after: 2m, approve: so it does}
  restore: {by: cat, after: 5m, fill: {point: "2026-01-04T00:00:00Z"}, reason: the last good one}
cases:
  two people let a host go, and the other does not wait:
    expect:
      run: succeeded
      steps: {hold: {hosts: {a: succeeded, b: succeeded}}, restore: {status: succeeded, output: {note: none}}}
      approvals:
        hold: {status: approved, hosts: [a], escalated: false, quorum: 2, times: 1}
        restore: answered
      outputs: {point: "2026-01-04T00:00:00Z"}
      took: {at_least: 7m, at_most: 8m}
  who asks may not approve, and more people are asked:
    people:
      hold:
        - {by: responder, approve: mine, refused: asked for the run}
        - {by: eve, role: intern, approve: me too, refused: holds none}
        - {by: ann, after: 1m, approve: it burns}
        - {by: ann, after: 2m, approve: it really burns, refused: counts once}
        - {by: zoe, role: ciso, after: 11m, approve: by phone}
    expect:
      run: succeeded
      approvals: {hold: {status: approved, escalated: true}}
      took: {at_least: 16m}
  a no is a no, and a call that is not answered may have been made:
    fakes: {block: {fault: timeout}}
    people:
      hold: {by: bob, deny: not the payment gateway}
      restore: {by: cat, deny: nothing to restore}
    expect:
      run: failed
      reason: denied
      steps:
        hold: {status: failed, hosts: {a: {status: failed, error: denied}, b: succeeded}}
        block: unknown
      approvals: {hold: denied, restore: denied}
      asked: [{step: hold, host: a, times: 0}]
  a call that takes too long is given up:
    fakes: {block: {output: {status: 200}, after: 31s}}
    expect: {run: succeeded, steps: {block: {status: unknown, reason: may have been done}}}
  nobody is there:
    people: {hold: [], restore: []}
    expect:
      run: failed
      steps: {hold: {hosts: {a: {status: failed, error: approval_expired}}}, restore: {status: failed, reason: expired}}
      approvals: {hold: {status: expired, escalated: true}, restore: expired}
      took: {at_least: 80m, at_most: 81m}
  what does not hold:
    people:
      hold:
        - {by: ann, approve: it burns, refused: nobody knows}
        - {by: ann, after: 2s, approve: it burns}
        - {by: bob, after: 3s, approve: so it does, refused: counts once}
        - {by: ann, after: 4s, approve: once more, refused: no reason}
        - {by: dan, after: 30m, approve: much too late}
      restore: {by: cat, fill: {point: soon, notes: x}}
    expect:
      run: succeeded
      approvals:
        hold: {status: denied, hosts: [b], escalated: true, quorum: 1, times: 2}
        restore: answered
        block: approved
