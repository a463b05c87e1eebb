# Every branch of isolate.
playbook: isolate
fleet: {a1: , b2: {labels: {criticality: Critical}}, c3: }
inputs: {hosts: [a1, b2, c3], reason: beacons to a known address}
fakes:
  isolate: &cut {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}
  processes: {output: {table: processes, rows: []}}
people:
  isolate: [{by: ann, role: incident-commander, approve: cut it off}, {by: bob, role: incident-commander, approve: so it is}]

cases:
  all are cut off, a critical one when two agree:
    expect:
      run: succeeded
      approvals: {isolate: {status: approved, hosts: [b2], quorum: 2}}
      asked: [{action: host.isolate, times: 3}, {action: host.isolate, host: a1, with: {mode: network, allow: [coordinator], ttl: 24h}}]
      notified: [{to: "log:soc", text: "3 of 3 host(s) isolated: beacons to a known address"}]
      outputs: {isolated: [a1, b2, c3], not_isolated: []}

  who says no, who is away and what fails hold up no other, and the run says that not all was done:
    fleet: {d4: {online: false}, e5: }
    inputs: {hosts: [a1, b2, c3, d4, e5], webhook: pager}
    people: {isolate: {by: ann, deny: it is the payment gateway}}
    fakes: {isolate: [{host: a1, error: nft}, *cut], page: {error: broken}}
    expect:
      run: failed
      approvals: {isolate: denied}
      steps: {isolate: {status: failed, hosts: {a1: failed, c3: succeeded, d4: expired, e5: succeeded}}, page: failed}
      outputs: {isolated: [c3, e5], not_isolated: [a1, b2, d4]}

  nobody answers about the critical host:
    people: {isolate: []}
    expect:
      run: failed
      approvals: {isolate: expired}
      outputs: {isolated: [a1, c3], not_isolated: [b2]}

  the processes of isolated hosts are kept, also if the run fails:
    fakes: {isolate: [{host: a1, error: nft}, *cut]}
    expect: {run: failed, steps: {processes: {hosts: {a1: skipped, b2: succeeded, c3: succeeded}}}}

  a host that lists no processes is still isolated:
    fakes: {processes: {error: not_permitted}}
    expect: {run: succeeded, steps: {processes: failed}, outputs: {isolated: [a1, b2, c3]}}
