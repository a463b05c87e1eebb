# Every branch of trace.
playbook: trace
fleet: {a1: , b2: }
inputs: {incident: INC-1}
fakes:
  rounds_1_follow: {output: {done: true}}
  story: {output: {done: true, verdict: explained}}
  keep: {output: {story: "5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e"}}

cases:
  the story is told also if its incident cannot keep it:
    fakes: {keep: {error: refused}}
    expect: {run: succeeded, outputs: {verdict: explained}}

  a trace from an address changes no incident:
    inputs: {incident: "", address: 203.0.113.5}
    expect: {run: succeeded, steps: {keep: skipped}}

  no host is asked if there is no question:
    expect:
      run: succeeded
      outputs: {verdict: explained}
      asked: [{step: story, with: {incident: INC-1, finish: true}}, {action: host.query, times: 0}]

  a host that cannot answer does not end the trace:
    fakes:
      rounds_1_follow:
        output:
          done: false
          questions: [{host: a1, changed_since: "2026-01-01T00:00:00Z", changed_before: "2026-01-02T00:00:00Z", equals: {kind: [login]}}]
          search: {changed_since: "2026-01-01T00:00:00Z", changed_before: "2026-01-02T00:00:00Z", equals: {mentions: [203.0.113.5]}}
      rounds_1_ask: {error: unsupported}
      rounds_1_search: {output: {table: timeline}}
      rounds_2_follow: {output: {done: true}}
      story: {output: {done: true, verdict: unknown}}
    expect:
      run: succeeded
      outputs: {verdict: unknown}
      asked: [{step: rounds_1_ask, host: a1, with: {equals: {kind: [login]}}}, {step: rounds_1_search, times: 2}]

  a provider that cannot answer does not end the trace:
    fakes:
      rounds_1_follow: {output: {done: false, providers: {questions: [{connection: okta, user: sales, since: "2026-01-01T00:00:00Z", until: "2026-01-02T00:00:00Z"}]}}}
      rounds_1_providers: {error: denied}
      rounds_2_follow: {output: {done: true}}
    expect: {run: succeeded, asked: [{step: rounds_1_providers, with: {connection: okta, user: sales}}]}
