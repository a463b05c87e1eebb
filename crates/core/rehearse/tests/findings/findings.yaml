playbook: look
fleet:
  a: {labels: {critical: "no"}}
  b: {labels: {critical: "yes"}, facts: {os: plan9}}
  c: {labels: {critical: "no"}}
inputs: {hosts: [a, b]}
fakes:
  facts: {output: {hostname: x}}
  hold: {host: [a, b, c], output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}
  others: {output: {processes: []}}
  free: {output: {released: true}}
  lost: {item: "pager:nobody", output: {}}
cases:
  what holds:
    expect:
      run: succeeded
      steps: {facts: {status: succeeded, tasks: 2, output: null}, hold: {hosts: {a: succeeded, b: skipped}}, lost: skipped}
      outputs_exact: {word: good}
      order: [facts, others, danger, verdict, free]
      asked: [{action: host.info, times: 2}, {action: host.isolate, host: b, times: 0}, {action: host.release}]
      notified: [{times: 0}]
      took: {at_least: 2s, at_most: 10s}
  what does not:
    expect:
      run: failed
      reason: fire
      steps:
        facts: {status: skipped, reason: rain, tasks: 3, hosts: {a: {status: failed, attempts: 2, error: busy, output: {hostname: z}}, c: succeeded}}
        danger: {output: {value: 10, fired: [{rule: 1}]}}
        hold: unknown
      outputs: {word: bad}
      outputs_exact: {}
      order: [verdict, facts, lost]
      asked: [{step: hold, host: a, with: {ttl: 2h}}, {action: host.info, times: 1}]
      notified: [{to: "slack:#soc", text: silent}]
      took: {at_least: 1h, at_most: 1s}
  a busy host is asked again, and one that is away runs out of time:
    fleet:
      b: {labels: {critical: "yes"}, online: false}
    fakes:
      facts: {host: a, attempts: [{error: busy}, {error: busy}, {output: {hostname: x}}]}
    expect:
      run: succeeded
      steps:
        facts: {status: failed, hosts: {a: {status: succeeded, attempts: 3}, b: {status: expired, error: not_started}}}
        hold: {status: succeeded, tasks: 1, hosts: {a: succeeded}}
        danger: {output: {value: 10, fired: [{rule: 1, note: silent hosts}]}}
      outputs: {word: bad}
      notified: [{to: "slack:#soc", severity: high, text: "1 of 2 hosts", times: 1}, {times: 2}]
      took: {at_least: 5m, at_most: 6m}
  a host that comes in time is asked, and what it did while it was away counts:
    fleet: {b: {offline: [{from: 0s, until: 2m}, {from: 121s, until: 150s}]}}
    fakes: {facts: {host: b, after: 10s, output: {hostname: b}}}
    expect:
      run: succeeded
      steps: {facts: {hosts: {b: {status: succeeded, attempts: 1, output: {hostname: b}}}}}
      took: {at_least: 150s, at_most: 155s}
  faults end as the engine says:
    fakes:
      facts: [{host: a, fault: timeout}, {host: b, fault: silent}]
    expect:
      run: succeeded
      steps: {facts: {status: failed, hosts: {a: {status: failed, error: timeout}, b: {status: failed, error: timeout}}}}
  an answer that was lost is not asked for again:
    fakes: {hold: {fault: lost}}
    expect:
      run: failed
      steps: {hold: {status: unknown, hosts: {a: {status: unknown, attempts: 1}}}, free: {hosts: {a: succeeded}}}
  a person stops it:
    fakes: {facts: {output: {}, after: 30s}}
    meanwhile: [{at: 10s, cancel: wrong fleet}]
    expect: {run: cancelled, reason: wrong fleet, steps: {facts: {hosts: {a: cancelled}}}, took: {at_most: 11s}}
  an event starts it:
    inputs: {}
    event: {device: {uid: c}}
    expect: {run: succeeded, steps: {others: {tasks: 2}}}
  it is started and should not be:
    expect: {refused: too many hosts}
  it is refused:
    inputs: {hosts: [z]}
    expect: {refused: there is no agent "z"}
  it is refused and should not be:
    inputs: {hosts: [z]}
    expect: {run: succeeded}
  it is refused otherwise:
    inputs: {hosts: 3}
    expect: {refused: no agent}
  nothing answers:
    fleet: {d: {labels: {critical: "no"}}}
    inputs: {hosts: [d]}
    expect: {run: failed, steps: {hold: {hosts: {d: {error: no_fake}}}}}
  its hosts cannot be:
    fleet: {e: {labels: {"kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk": x}}}
    expect: {refused: label}
