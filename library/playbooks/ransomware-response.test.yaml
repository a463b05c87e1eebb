# Every branch of ransomware-response.
playbook: ransomware-response
fleet:
  a1:
  a2:
  a3:
  crown: {labels: {criticality: critical}}
inputs: {hosts: [a1, a2, a3]}
config: {backup_server: "10.0.0.5:8000", data_paths: [/home, /srv], switch: core-switch}
fakes:
  incident: {output: {id: INC-9}}
  isolate: {output: {isolated: true, ruleset_sha256: &hash "1111111111111111111111111111111111111111111111111111111111111111"}}
  block_upstream: {output: {status: 200}}
  spread: &done {output: {}}
  spread_cut: *done
  tell_not_isolated: *done
  tell_gaps: *done
  sockets: {output: {table: sockets, rows: [], complete: true}}
  isolated: {output: {id: INC-9, status: open}}
  restored: {output: {id: INC-9, status: open}}
  collect: {output: {}}
  restore: *done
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
        collect: {hosts: {a1: succeeded}}
        spread: succeeded
        choose_restore: {status: succeeded, output: {point: "2026-01-04T00:00:00Z", hosts: null}}
        restore: succeeded
        report: succeeded
      approvals: {isolate: {times: 0}, choose_restore: answered}
      order: [isolate, collect, choose_restore, restore, report]
      asked:
        - {step: incident, with: {title: Ransomware on 1 host(s), severity: critical}, times: 1}
        - {step: isolate, host: a1, with: {mode: network, allow: [coordinator, dns, "10.0.0.5:8000"]}, times: 1}
        - {step: restore, with: {hosts: [a1], point: "2026-01-04T00:00:00Z"}, times: 1}
      notified:
        - {to: "webhook:pagerduty", severity: critical, text: "Ransomware on 1 host(s): INC-9", times: 1}
        - {to: "webhook:slack", times: 1}
      outputs_exact: {incident: INC-9, isolated: [a1], not_isolated: []}
      took: {at_least: 1h}

  without an incident the hosts are still isolated, and people are paged:
    fakes: {incident: {error: refused}}
    expect:
      run: succeeded
      steps: {incident: failed, isolate: succeeded, restore: succeeded, report: skipped}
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

  what cannot be done does not stop what can:
    fakes:
      isolate: [{host: a3, error: not_permitted}, {output: {isolated: true, ruleset_sha256: *hash}}]
      block_upstream: {error: busy}
      spread: {error: too_many, message: too many runs}
      collect: {error: no_space}
      alert: {error: unavailable}
    expect:
      run: succeeded
      steps: {block_upstream: failed, collect: failed, spread: failed, restore: succeeded}
      asked: [{step: tell_gaps, with: {items: ["peers are not scanned, because too many runs"]}}]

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

  only the hosts that people name are restored:
    people: {choose_restore: {by: bea, fill: {point: "2026-01-04T00:00:00Z", hosts: [a1, a2]}, reason: a3 is sound}}
    expect: {run: succeeded, asked: [{step: restore, with: {hosts: [a1, a2]}, times: 1}]}

  an empty list of hosts restores none:
    people: {choose_restore: {by: bea, fill: {point: "2026-01-04T00:00:00Z", hosts: []}, reason: all are sound}}
    expect: {run: succeeded, steps: {restore: skipped}}

  an answer that names only the hosts of other runs restores none of this one:
    people: {choose_restore: {by: bea, fill: {point: "2026-01-04T00:00:00Z", hosts: [crown]}, reason: the others are sound}}
    expect: {run: succeeded, steps: {restore: skipped}}

  a restore that fails leaves a task, and fails the run:
    fakes: {restore: {error: run_failed}}
    expect: {run: failed, asked: [{step: restored, times: 1}]}

  in an outbreak another run has paged, and the hosts go into the summary:
    fakes: {alert: {error: duplicate}, tell_further_hosts: *done}
    expect: {run: succeeded, asked: [{step: tell_further_hosts, with: {severity: update, items: [a1, a2, a3]}, times: 1}]}

  nothing is restored when somebody says so:
    people: {choose_restore: {by: bea, deny: the backups are lost}}
    expect: {run: failed, approvals: {choose_restore: denied}, steps: {restore: skipped, report: succeeded}}

  nothing is restored while nobody looks:
    people: {choose_restore: []}
    fakes: {tell_no_answer: {error: unavailable}}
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
    expect:
      run: succeeded
      asked: [{step: spread, with: {addresses: [10.0.0.7]}}, {step: spread_cut, with: {addresses: [10.0.0.8]}}]

  a search or a summary that fails stops nothing:
    fakes: {sockets: *open, isolate: *cut, spread_cut: &refused {error: too_many}, alert: {error: duplicate}, tell_further_hosts: *refused}
    expect: {run: succeeded, steps: {tell_gaps: succeeded, restore: succeeded}}

  the only host is away, and all other containment goes on:
    inputs: {hosts: [a1]}
    fleet: {a1: {online: false}}
    fakes: {tell_not_isolated: *refused, tell_gaps: *refused}
    expect:
      run: failed
      steps: {block_upstream: {status: succeeded, tasks: 1}, spread: succeeded, restore: skipped}
      asked:
        - {step: tell_not_isolated, with: {to: [pagerduty, slack], items: [a1 (the switch has cut it off)]}}
        - {step: tell_gaps, with: {items: [the connections of a1 are not all known]}}

  with one channel and no backups, hosts are isolated and people are told once:
    config: {backup_server: null, data_paths: [/srv], pager: slack}
    expect:
      run: succeeded
      steps: {choose_restore: skipped, restore: skipped}
      asked: [{step: isolate, host: a1, with: {allow: [coordinator, dns]}, times: 1}]
      notified: [{to: "webhook:slack", times: 1}]
