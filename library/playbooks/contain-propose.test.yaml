# Every branch of contain-propose.
playbook: contain-propose
fleet: {a1: , b2: {facts: {recorder: {since_ms: 1}}}}
inputs: {incident: INC-1}
fakes:
  trace: {output: {}}
  propose: {output: {}}

cases:
  only the affected hosts are examined, and all are asked for the keys:
    fakes:
      ask: {output: {hosts: [a1], files: [{host: a1, paths: [/tmp/a]}], keys: ["SHA256:a"], addresses: [203.0.113.5]}}
      check: {output: {}}
      judge: {output: {verdict: clean}}
      accounts: {error: io}
      processes: {output: {table: processes}}
      files: {output: {table: files}}
      startup: {output: {table: startup}}
      keys: [{host: b2, output: {table: ssh_keys, rows: [{user: deploy}]}}, {output: {table: ssh_keys}}]
      uses: {output: {table: timeline}}
      logins: {output: {table: timeline}}
      all_keys: {output: {table: ssh_keys}}
      opened_accounts: {output: {table: accounts}}
      opened_keys: {output: {table: ssh_keys}}
      sockets: {output: {table: sockets}}
      resolvers: {output: {table: network}}
    expect:
      run: succeeded
      asked: [{step: check, times: 1}, {step: keys, times: 2}, {step: logins, host: b2, with: {equals: {user: [deploy]}}}, {step: propose}]

  only a host with a record is asked for connections:
    fakes:
      ask: {output: {addresses: [203.0.113.5]}}
      uses: {output: {table: timeline}}
    expect:
      run: succeeded
      asked:
        - {step: uses, host: a1, with: {equals: {kind: [login, request]}}}
        - {step: uses, host: b2, with: {equals: {kind: [login, request, connection, incoming]}}}

  no host is asked about an empty story:
    fakes: {ask: {output: {}}}
    expect: {run: succeeded, asked: [{action: host.query, times: 0}, {step: propose}]}

  a host that is too busy to begin in time is asked again:
    fakes:
      ask: {output: {keys: ["SHA256:a"]}}
      keys: [{host: b2, attempts: [{error: start_too_late}, {output: {table: ssh_keys}}]}, {output: {table: ssh_keys}}]
      uses: {output: {table: timeline}}
    expect: {run: succeeded, steps: {keys: {hosts: {b2: {status: succeeded, attempts: 2}}}}}

  a provider that fails does not prevent the proposal:
    fakes: {ask: {output: {provider_accounts: [{connection: okta, user: sales}]}}, access: {error: denied}}
    expect: {run: succeeded, order: [access, propose]}
