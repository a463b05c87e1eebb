# Every branch of ransomware-response.
playbook: ransomware-response
fleet:
  a1:
  a2:
  a3:
  crown: {labels: {criticality: critical}}
  n1: {facts: {peers: [a1]}}
  n2: {facts: {peers: [a2, other]}}
  far: {facts: {peers: [n1]}}
  new: {facts: {addresses: [10.0.0.7]}}
  gone: {facts: {addresses: [10.0.0.8]}}
inputs: {hosts: [a1, a2, a3]}
config: {backup_server: "10.0.0.5:8000", data_paths: [/home, /srv], switch: core-switch}
fakes:
  incident: {output: {id: INC-9}}
  isolate: {output: {isolated: true, ruleset_sha256: &hash "1111111111111111111111111111111111111111111111111111111111111111"}}
  block_upstream: {output: {status: 200}}
  scan: {output: {matches: []}}
  sockets: {output: {table: sockets, rows: [], complete: true}}
  isolated: {output: {id: INC-9, status: open}}
  no_backup: {output: {id: INC-9, status: open}}
  collect: {output: {}}
  backups: {output: {host: a1, snapshots: &snapshots [{id: 5f2c9a01, time: "2026-01-03T03:00:00Z", age: 1d}], skipped: []}}
  restore: {output: {host: a1, restored_from: "2026-01-04T00:00:00Z"}}
  report: {output: {reports: []}}
people:
  choose_restore: {by: bea, after: 1h, fill: {point: "2026-01-04T00:00:00Z"}, reason: the last good one}

cases:
  a finding isolates its host at once, and restores it from before:
    event: &finding
      class_uid: 2004
      category_uid: 2
      severity_id: 5
      time: 1767603600000
      device: {hostname: A1.corp.example}
      finding_info: {title: ransom note, attacks: [{technique: {uid: T1486}}]}
    expect:
      run: succeeded
      steps:
        isolate: {status: succeeded, hosts: {a1: succeeded}}
        block_upstream: {tasks: 0}
        scan: {status: succeeded, tasks: 1, hosts: {n1: succeeded}}
        collect: {hosts: {a1: succeeded}}
        spread: skipped
        choose_restore: {status: succeeded, output: {point: "2026-01-04T00:00:00Z", hosts: [a1]}}
        restore: {tasks: 1, items: [{item: a1, status: succeeded}]}
        report: succeeded
      approvals: {isolate: {times: 0}, choose_restore: answered}
      order: [isolate, collect, choose_restore, restore, report]
      asked:
        - {step: incident, with: {title: Ransomware on 1 host(s), severity: critical}, times: 1}
        - {step: isolate, host: a1, with: {mode: network, allow: [coordinator, dns, "10.0.0.5:8000"]}, times: 1}
        - {step: restore, host: a1, with: {paths: [/home, /srv], point: "2026-01-04T00:00:00Z", snapshots: *snapshots}, times: 1}
      notified:
        - {to: "webhook:pagerduty", severity: critical, text: "Ransomware on 1 host(s): INC-9", times: 1}
        - {to: "webhook:slack", times: 1}
      outputs_exact: {incident: INC-9, isolated: [a1], not_isolated: []}
      took: {at_least: 1h}

  without an incident the hosts are still isolated, and people are paged:
    fakes: {incident: {error: refused}}
    expect:
      run: succeeded
      steps: {incident: failed, isolate: succeeded, restore: {tasks: 3}, report: skipped}
      notified: [{to: "webhook:pagerduty", severity: critical, text: "Ransomware on 3 host(s)", times: 1}]

  a finding may have its severity, technique and host in the other places of OCSF:
    event: {class_uid: 2004, severity: Critical, attacks: [{technique: {uid: T1486}}], evidences: [{device: {hostname: a1}}]}
    expect: {run: succeeded, steps: {isolate: {hosts: {a1: succeeded}}}}

  a finding that is no ransomware starts nothing:
    event: {class_uid: 2004, severity_id: 5, device: {hostname: A1.corp.example}, finding_info: {attacks: [{technique: {uid: T1110}}]}}
    expect: {refused: its `when` does not hold}

  one that is not bad starts nothing either:
    event: {class_uid: 2004, severity_id: 4, device: {hostname: A1.corp.example}, finding_info: {attacks: [{technique: {uid: T1486}}]}}
    expect: {refused: its `when` does not hold}

  a host that does not answer is cut off at the switch:
    fakes: {isolate: [{host: a3, error: unreachable}, {output: {isolated: true, ruleset_sha256: *hash}}]}
    expect:
      run: succeeded
      steps:
        isolate: {status: succeeded, hosts: {a1: succeeded, a2: succeeded, a3: {status: failed, error: unreachable, attempts: 6}}}
        block_upstream: {status: succeeded, tasks: 1}
      asked: [{step: block_upstream, with: {connection: core-switch, method: PUT, path: /v1/quarantine/a3}, times: 1}]
      outputs: {isolated: [a1, a2], not_isolated: [a3]}

  settings choose the recipients, and a switch is optional:
    config: {switch: null, pager: on-call, chat: teams}
    expect:
      run: succeeded
      notified: [{to: "webhook:on-call", times: 1}, {to: "webhook:teams", times: 1}, {to: "webhook:pagerduty", times: 0}]

  where most do not answer it fails, and says so:
    fakes: {isolate: [{host: a1, output: {isolated: true, ruleset_sha256: *hash}}, {error: not_permitted}]}
    expect:
      run: failed
      reason: step isolate
      steps: {choose_restore: skipped, restore: skipped, report: succeeded}

  what is found elsewhere has a run of its own:
    fakes:
      scan: [{host: n1, output: {matches: [{path: /home/x.locked, rule: ransom, by: yara}]}}, {output: {matches: []}}]
      spread: {output: {}}
    expect:
      run: succeeded
      steps: {scan: {tasks: 2}, spread: succeeded}
      asked: [{step: spread, with: {hosts: [n1]}, times: 1}]

  what cannot be done does not stop what can:
    fakes:
      isolate: [{host: a3, error: not_permitted}, {output: {isolated: true, ruleset_sha256: *hash}}]
      block_upstream: {error: busy}
      scan: {fault: silent}
      collect: {error: no_space}
      alert: {error: unavailable}
    expect:
      run: succeeded
      steps: {block_upstream: failed, scan: failed, collect: failed, spread: skipped, restore: {tasks: 3}}

  a critical host waits for two people:
    inputs: {hosts: [a1, crown]}
    people: {isolate: [{by: cho, after: 1m, approve: it burns}, {by: responder, after: 2m, role: incident-commander, approve: mine, refused: asked for the run}, {by: ivo, after: 3m, approve: so it does}]}
    expect:
      run: succeeded
      steps: {isolate: {hosts: {a1: succeeded, crown: succeeded}}}
      approvals: {isolate: {status: approved, hosts: [crown], quorum: 2, escalated: false, times: 1}}

  a critical host stays, and is cut off at the switch:
    inputs: {hosts: [a1, crown]}
    people: {isolate: {by: cho, deny: it is the payment gateway}}
    expect:
      run: succeeded
      steps: {isolate: {hosts: {a1: succeeded, crown: {status: failed, error: denied}}}}
      approvals: {isolate: denied}
      asked: [{step: isolate, host: crown, times: 0}, {step: block_upstream, with: {path: /v1/quarantine/crown}, times: 1}]
      outputs: {isolated: [a1], not_isolated: [crown]}

  nobody is there, the chief is asked, and does not answer either:
    inputs: {hosts: [a1, crown]}
    expect:
      run: succeeded
      steps: {isolate: {hosts: {crown: {status: failed, error: approval_expired}}}}
      approvals: {isolate: {status: expired, escalated: true}}
      took: {at_least: 20m}

  a host that is not chosen, or has no backup, does not hold back the others:
    fakes:
      backups: [{host: a2, error: not_found}, {output: {host: a1, snapshots: *snapshots, skipped: []}}]
      tell_no_backup: {error: unavailable}
    people: {choose_restore: {by: bea, fill: {point: "2026-01-04T00:00:00Z", hosts: [a1, a2]}, reason: a3 is sound}}
    expect:
      run: failed
      steps: {backups: {hosts: {a1: succeeded, a2: failed, a3: skipped}}}
      asked: [{step: restore, host: a1, times: 1}, {step: restore, host: a2, times: 0}, {step: restore, host: a3, times: 0}]

  without a repository, people hear the cause and approve nothing:
    inputs: {hosts: [a1]}
    fakes: {backups: {error: no_repository, message: it has no repository}}
    expect:
      run: failed
      asked: [{step: backups, times: 1}, {step: restore, times: 0}, {step: no_backup, times: 1}]
      notified: [{to: "webhook:pagerduty", text: "1 host(s) are NOT restored. a1: it has no repository", times: 1}]

  a restore that cannot succeed is not tried again:
    inputs: {hosts: [a1]}
    fakes: {restore: {error: changed}}
    expect: {run: failed, asked: [{step: restore, times: 1}]}

  nothing is restored when somebody says so:
    people: {choose_restore: {by: bea, deny: the backups are lost}}
    expect: {run: failed, approvals: {choose_restore: denied}, steps: {restore: skipped, report: succeeded}}

  nothing is restored while nobody looks:
    people: {choose_restore: []}
    expect: {run: failed, approvals: {choose_restore: expired}, took: {at_least: 4h}}

  a false alarm lets the hosts go:
    fakes:
      isolate: [{host: a3, error: not_permitted}, {output: {isolated: true, ruleset_sha256: *hash}}]
      undo-isolate: {output: {released: true}}
      undo-block_upstream: {output: {status: 204}}
    meanwhile: [{at: 30m, cancel_and_rollback: it was the backup software}]
    people: {choose_restore: []}
    expect:
      run: cancelled
      reason: it was the backup software
      steps: {undo-isolate: {status: succeeded, hosts: {a1: succeeded, a2: succeeded}}, undo-block_upstream: {tasks: 1}, report: succeeded}
      asked:
        - {step: undo-isolate, host: a1, times: 1}
        - {step: undo-isolate, host: a3, times: 0}
        - {step: undo-block_upstream, with: {method: DELETE, path: /v1/quarantine/a3}, times: 1}

  what was begun elsewhere is rolled back with it:
    fakes:
      scan: {output: {matches: [{path: /home/x.locked, rule: ransom, by: yara}]}}
      spread: {output: {}}
      undo-isolate: {output: {released: true}}
    meanwhile: [{at: 2h, rollback: it was the backup software}]
    expect:
      run: succeeded
      steps: {spread: succeeded, undo-isolate: succeeded, undo-spread: succeeded}

  the connections of this moment, and those that were cut, are scanned too:
    inputs: {hosts: [a1]}
    fakes:
      sockets: &open {output: {table: sockets, complete: true, rows: [&new {address: 10.0.0.1, remote_address: 10.0.0.7}]}}
      isolate: &cut {output: {isolated: true, ruleset_sha256: *hash, cut: {connections: [*new, {remote_address: 10.0.0.8}], truncated: false}}}
      scan_peers: &note {output: {matches: [{path: /srv/README.txt, rule: ransom, by: yara}]}}
      scan_cut: *note
      spread: {error: too_deep}
      spread_cut: {error: too_deep}
    expect:
      run: succeeded
      steps: {scan_peers: {hosts: {new: succeeded, gone: skipped, far: skipped}}, scan_cut: {hosts: {new: skipped, gone: succeeded}}}
      asked: [{step: spread, with: {hosts: [new]}}, {step: spread_cut, with: {hosts: [gone]}}]
      notified: [{to: "webhook:pagerduty", text: no run began for the infected gone, times: 1}]

  people hear of hosts that were not scanned:
    fleet: {n1: {offline: {from: 1ms}, facts: {peers: [a1]}}}
    fakes: {sockets: *open, isolate: *cut, scan_peers: {error: io}, scan_cut: {error: io}}
    expect:
      run: succeeded
      steps: {scan: {hosts: {n2: succeeded}}}
      notified: [{to: "webhook:slack", text: gone is not fully scanned; n1 is not fully scanned; new is not, times: 1}]

  the only host is away, and all other containment goes on:
    inputs: {hosts: [a1]}
    fleet: {a1: {online: false}}
    fakes: {scan: *note, spread: {output: {}}, tell_not_isolated: {error: unavailable}, tell_gaps: {error: unavailable}}
    expect:
      run: failed
      steps: {block_upstream: {status: succeeded, tasks: 1}, spread: succeeded, restore: skipped}
      notified: [{text: "NOT isolated: a1. The switch has cut off 1"}, {text: the connections of a1 are not all known}]

  with one channel and no backups, hosts are isolated and people are told once:
    config: {backup_server: null, data_paths: [/srv], pager: slack}
    expect:
      run: succeeded
      steps: {choose_restore: skipped, restore: skipped}
      asked: [{step: isolate, host: a1, with: {allow: [coordinator, dns]}, times: 1}]
      notified: [{to: "webhook:slack", times: 1}]
