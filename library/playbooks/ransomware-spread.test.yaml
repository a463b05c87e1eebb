# Every branch of ransomware-spread.
playbook: ransomware-spread
fleet:
  a1:
  a2: {facts: {peers: [a1]}}
  n1: {facts: {peers: [a1, a2]}}
  far: {facts: {peers: [n1]}}
  new: {facts: {addresses: [10.0.0.7]}}
inputs: {incident: INC-9, hosts: [a1, a2], addresses: [10.0.0.7]}
config: {data_paths: [/srv]}
fakes:
  scan: &clean {output: {matches: []}}
  respond: {output: {}}
  tell_gaps: {output: {}}

cases:
  the peers are scanned once each, by their facts and by their addresses:
    expect: {run: succeeded, steps: {scan: {tasks: 2, hosts: {n1: succeeded, new: succeeded}}, respond: skipped, tell_gaps: skipped}}

  what is found has a run of its own:
    fakes: {scan: &found [{host: n1, output: {matches: [{path: /srv/README.txt, rule: ransom, by: yara}]}}, *clean]}
    expect: {run: succeeded, asked: [{step: respond, with: {hosts: [n1]}, times: 1}]}

  if no response is published, that of the library runs:
    fakes: {scan: *found, respond: {error: no_such_playbook}, respond_from_library: {output: {}}}
    expect: {run: succeeded, steps: {respond_from_library: succeeded, tell_gaps: skipped}}

  people hear if that cannot start either:
    fakes: {scan: *found, respond: {error: no_such_playbook}, respond_from_library: {error: refused}}
    expect: {run: succeeded, steps: {tell_gaps: succeeded}}

  people hear of hosts that were not scanned:
    fakes: {scan: {error: io}}
    expect: {run: succeeded, asked: [{step: tell_gaps, with: {items: [n1 is not fully scanned, new is not fully scanned]}}]}

  at the last level people are paged:
    fakes: {scan: *found, respond: {error: too_deep}, tell_gaps: {error: too_deep}}
    expect: {run: succeeded, notified: [{to: "webhook:pagerduty", text: no run began for the infected n1, times: 1}]}
