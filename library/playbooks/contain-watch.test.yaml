# Every branch of contain-watch.
playbook: contain-watch
fleet: {a1: , b2: , w3: {facts: {os: windows}}}
inputs: {incident: INC-1}

cases:
  all Linux hosts are searched, and one that fails hides no return:
    fakes:
      ask: {output: {since: 600s, mentions: [203.0.113.5], accounts: [deploy], hosts: [b2]}}
      uses: [{host: a1, error: io}, {output: {table: timeline}}]
      logins: {output: {table: timeline}}
      judge: {output: {returns: 1}}
    expect:
      run: succeeded
      outputs: {returns: 1}
      asked: [{step: uses, times: 2}, {step: logins, times: 1, with: {equals: {user: [deploy]}}}]

  no host is asked if no key or address is watched:
    fakes: {ask: {output: {since: 600s}}, judge: {output: {}}}
    expect: {run: succeeded, asked: [{action: host.query, times: 0}]}

  only a host that is behind reads far back, and the logs and disks of a reached host are checked:
    fakes:
      ask: {output: {since: 9000s, recent: 600s, behind: [a1], reached: [a1], mentions: [203.0.113.5], accounts: [deploy], hosts: [b2]}}
      uses: &none {output: {table: timeline}}
      missed: *none
      traffic: *none
      logins: *none
      logs: *none
      disks: {output: {}}
      judge: {output: {}}
    expect:
      run: succeeded
      asked:
        - {step: uses, times: 2, with: {changed_since: 600s}}
        - {step: logins, times: 1, with: {changed_since: 600s}}
        - {step: missed, times: 1, with: {changed_since: 9000s}}
        - {step: traffic, times: 1, with: {changed_since: 9000s}}
        - {step: logs, times: 1, with: {changed_since: 9000s}}
        - {step: disks, times: 1}

  a provider that fails is judged too:
    fakes:
      ask: {output: {since: 600s, providers: [{connection: okta, user: sales, since: "2026-01-01T00:00:00Z", until: "2026-01-02T00:00:00Z"}]}}
      providers: {error: denied}
      judge: {output: {}}
    expect: {run: succeeded, order: [providers, judge]}
