# Every branch of ransomware-contain.
playbook: ransomware-contain
fleet: {a1: , b2: , c3: }
inputs: {hosts: [a1, b2, c3]}
fakes:
  check: {output: {findings: []}}
  scan:
    - host: a1
      after: 3m
      output: {matches: &notes [{path: /srv/data/README_RESTORE.txt, rule: ransom_note, sha256: &note "1111111111111111111111111111111111111111111111111111111111111111"}, {path: /srv/hr/README_RESTORE.txt, rule: ransom_note, sha256: *note}]}
    - {output: &nothing {matches: [], scanned: 9, skipped: [{path: /srv, code: not_found}]}, after: 2m}
  scan_critical: {output: {matches: *notes}}
  isolate: {output: {isolated: true, lease_until_ms: 1, ruleset_sha256: *note}}
  isolate_critical: {output: {isolated: true, ruleset_sha256: *note}}
  isolate_others: {output: {isolated: true, ruleset_sha256: *note}}
  processes:
    output:
      processes: [{pid: 4242, ppid: 1, name: evilcrypt, exe: /tmp/evilcrypt, exe_sha256: &dropper "2222222222222222222222222222222222222222222222222222222222222222", start_ticks: 77}]
  kill: {output: {killed: [{pid: 4242, name: evilcrypt, exe: /tmp/evilcrypt}]}}
  kill_with_approval: {output: {killed: [{pid: 4242, name: evilcrypt, exe: /tmp/evilcrypt}]}}
  programs: {output: {files: [{path: /tmp/evilcrypt, sha256: *dropper, copies: 2}]}}
  sweep: {output: {matches: [], visited: 9}}
  keep_ransom_notes: {output: {files: [{path: /srv/data/README_RESTORE.txt, sha256: *note, copies: 2}]}}
  release: {output: {released: true, was_isolated: true}}

cases:
  one infected host is isolated, cleaned and let go:
    inputs: {release: true, webhook: pager}
    fakes:
      sweep:
        - {host: c3, output: {matches: [{path: /home/eve/evilcrypt, sha256: *dropper}]}}
    expect:
      run: succeeded
      order: [scan, isolate, processes, programs, kill, release]
      steps:
        isolate: {status: succeeded, hosts: {a1: succeeded, b2: skipped, c3: skipped}}
        isolate_critical: skipped
        isolate_others: skipped
        hold_for_review: skipped
        page: succeeded
        log_result: succeeded
        release: {hosts: {a1: succeeded, b2: skipped}}
      asked:
        - {action: host.isolate, host: a1, times: 1, with: {mode: network, allow: [coordinator], ttl: 24h}}
        - {action: host.isolate, times: 1}
        - {step: programs, host: a1, with: {processes: [{pid: 4242, start_ticks: 77}]}}
        - {step: kill, host: a1, with: {signal: KILL, processes: [{pid: 4242, start_ticks: 77, exe: /tmp/evilcrypt}]}}
        - {step: sweep, host: b2, with: {sha256: [*dropper]}}
        - {step: sweep, host: a1, times: 0}
        - {step: keep_ransom_notes, host: a1, with: {paths: [/srv/data/README_RESTORE.txt, /srv/hr/README_RESTORE.txt], roots: [/home, /srv]}}
      outputs_exact: {findings: [], not_checked: [], verdict: infected, collected_in_part: [], infected: [a1], isolated: [a1], not_isolated: [], killed: [a1], not_killed: [], not_kept: [], also_present: [c3], not_swept: [], not_scanned: [], nowhere: [], still_isolated: []}
      took: {at_least: 3m, at_most: 5m}

  a clean fleet is left alone:
    fakes: {scan: {output: *nothing}}
    expect:
      run: succeeded
      steps: {isolate: skipped, processes: skipped, programs: skipped, kill: skipped, sweep: skipped, keep_ransom_notes: skipped, release: skipped, page: skipped}
      outputs: {verdict: clean, infected: [], not_scanned: [], nowhere: []}
      asked: [{action: host.isolate, times: 0}]

  a scan that was cut short is no clean host:
    fakes:
      scan:
        - {host: a1, output: {matches: [], scanned: 9, truncated: true}}
        - {host: b2, output: {matches: [], scanned: 9, skipped: [{path: /srv/big, code: limit_memory}]}}
        - {output: *nothing}
    expect:
      run: succeeded
      notified: [{to: "log:soc", severity: medium, text: "incomplete, on 0 of 3 host(s), not wholly scanned 2"}]
      outputs: {verdict: incomplete, not_scanned: [a1, b2]}

  where no file was to look at nothing is clean:
    fakes:
      scan:
        - {host: a1, output: {matches: [], skipped: [{path: /srv, code: not_found}]}}
        - {host: b2, output: {matches: [], skipped: [{path: /srv/big, code: too_large}]}}
        - {output: {matches: [], scanned: 9, skipped: [{path: /home, code: symlink}]}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_scanned: [a1, b2, c3]}}

  a host of which a part lies elsewhere, or is forbidden, is not clean:
    fakes:
      scan:
        - {host: a1, output: {matches: [], scanned: 9, skipped: [{path: /srv, code: partly_outside_policy}]}}
        - {host: b2, output: {matches: [], scanned: 9, skipped: [{path: /srv/www/html, code: link_outside}]}}
        - {output: *nothing}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_scanned: [a1, b2], nowhere: []}}

  nothing is clean after a typo:
    inputs: {roots: [/home, /dta]}
    fakes: {scan: {output: {matches: [], scanned: 9, skipped: [{path: /dta, code: not_found}]}}}
    expect:
      run: succeeded
      notified: [{to: "log:soc", severity: medium, text: "looked at nowhere: /dta"}]
      outputs: {verdict: incomplete, not_scanned: [], nowhere: [/dta]}

  a person looks before the host is let go:
    inputs: {hold: true, release: true}
    fakes:
      processes: {output: {processes: []}}
    expect:
      run: succeeded
      order: [isolate, hold_for_review, release]
      steps: {kill: skipped, hold_for_review: succeeded, sweep: skipped}

  a busy host is asked again:
    fakes:
      isolate: {attempts: [{error: busy}, {error: not_confirmed}, {output: {isolated: true, ruleset_sha256: *note}}]}
    expect:
      run: succeeded
      steps: {isolate: {hosts: {a1: {status: succeeded, attempts: 3}}}}

  what was done and not told of is undone all the same:
    inputs: {hosts: [a1], release: true}
    fakes:
      isolate: {fault: lost}
      processes: {error: broken}
      keep_ransom_notes: {fault: timeout}
    expect:
      run: succeeded
      steps:
        isolate: {status: failed, hosts: {a1: unknown}}
        processes: failed
        kill: skipped
        keep_ransom_notes: {status: failed, hosts: {a1: {status: failed, error: timeout}}}
        release: succeeded
      outputs: {isolated: [], not_isolated: [a1], not_killed: [a1]}

  hosts that are away, and steps that fail, stop nothing:
    fleet: {b2: {online: false}}
    fakes:
      kill: {error: denied}
      sweep: {host: c3, error: broken}
    expect:
      run: succeeded
      steps:
        scan: {status: succeeded, hosts: {a1: succeeded, b2: expired, c3: succeeded}}
        kill: {hosts: {a1: failed}}
        sweep: {hosts: {c3: failed}}
      outputs: {verdict: infected, infected: [a1], isolated: [a1], killed: [], not_killed: [a1], not_scanned: [b2], not_swept: [b2, c3]}

  a host that fails holds up no other:
    fakes:
      scan: [{host: a1, error: broken}, {output: {matches: *notes}}]
      isolate: [{host: b2, error: denied}, {output: {isolated: true, ruleset_sha256: *note}}]
    expect:
      run: succeeded
      notified: [{to: "log:soc", severity: critical, text: "infected, on 2 of 3 host(s), not wholly scanned 1, isolated 1, NOT isolated 1"}]
      outputs: {infected: [b2, c3], not_scanned: [a1], isolated: [c3], not_isolated: [b2], killed: [b2, c3]}

  no host waits for the scan of another, and it stays isolated when the run is over:
    fakes:
      scan:
        - {host: a1, after: 1m, output: {matches: *notes}}
        - {host: b2, after: 25m, output: *nothing}
        - {host: c3, after: 20m, error: broken}
    expect:
      run: succeeded
      order: [isolate, programs, kill, verdict]
      steps: {release: skipped}
      asked: [{action: host.release, times: 0}]
      outputs: {verdict: infected, isolated: [a1], killed: [a1], not_scanned: [c3], still_isolated: [a1]}

  a step that fails on all hosts stops no other step:
    inputs: {hosts: [a1], webhook: pager}
    fakes: {isolate: {error: denied}, programs: {error: io}, kill: {error: denied}, keep_ransom_notes: {error: io}, page: {error: io}}
    expect:
      run: succeeded
      steps: {isolate: failed, programs: failed, kill: failed, keep_ransom_notes: failed, release: skipped, page: failed}
      outputs: {infected: [a1], isolated: [], not_isolated: [a1], killed: [], not_kept: [{host: a1, programs: [/tmp/evilcrypt]}]}

  encryption is ended though its program could not be kept, and that is told:
    fakes: {programs: {output: {files: [], skipped: [{path: /tmp/evilcrypt, code: over_limit}]}}}
    expect: {run: succeeded, outputs: {killed: [a1], not_kept: [{host: a1, programs: [/tmp/evilcrypt]}]}}

  where the encryption goes on, or may, that is told:
    fakes:
      scan: {output: {matches: *notes}}
      processes:
        - {host: b2, output: {truncated: true, processes: &seen [{pid: 4242, ppid: 1, name: evilcrypt, exe: /tmp/evilcrypt, start_ticks: 77}]}}
        - {host: c3, output: {unseen: 2, processes: *seen}}
        - {output: {processes: *seen}}
      kill:
        - {host: a1, output: {killed: [], refused: [{pid: 4242, code: still_running, reason: it waits for its disk}]}}
        - {host: b2, output: {killed: [{pid: 4242, name: evilcrypt, exe: /tmp/evilcrypt}]}}
        - {output: {killed: [], gone: [{pid: 4242}]}}
    expect: {run: succeeded, steps: {kill: succeeded}, outputs: {killed: [b2], not_killed: [a1, b2, c3]}}

  a search that fails, or is cut short, is no search:
    fakes: {sweep: [{host: b2, output: {matches: [], visited: 9, truncated: true}}, {error: broken}]}
    expect: {run: succeeded, outputs: {killed: [a1], also_present: [], not_swept: [b2, c3]}}

  a search that fails on all hosts stops no other step:
    fakes: {sweep: {error: broken}}
    expect: {run: succeeded, steps: {sweep: failed}, outputs: {killed: [a1], not_swept: [b2, c3]}}

  clean is not said of hosts that did not answer:
    fakes: {scan: {error: broken}}
    expect: {run: succeeded, steps: {scan: failed}, outputs: {verdict: incomplete, not_scanned: [a1, b2, c3]}}

  a dry isolation leaves no host isolated:
    inputs: {dry_isolation: true}
    fakes: {isolate: {output: {isolated: false, ruleset_sha256: *note}}}
    expect: {run: succeeded, outputs: {infected: [a1], isolated: [], still_isolated: []}}

  no host stays cut off because another one did not answer:
    inputs: {release: true}
    fakes:
      scan: {output: {matches: *notes}}
      release: [{host: a1, error: broken}, {output: {released: true}, after: 5s}]
    expect:
      run: succeeded
      steps: {release: {hosts: {a1: {status: failed, attempts: 6}, b2: succeeded, c3: succeeded}}}
      outputs: {isolated: [a1, b2, c3], still_isolated: [a1]}

  a critical host waits for two people, who are asked while others are still scanned:
    inputs: {webhook: pager}
    fleet: &critical {a1: {labels: {criticality: critical}}}
    fakes: {scan: [{host: b2, after: 25m, output: *nothing}, {output: {matches: *notes}}]}
    people: &both
      isolate_critical: [{by: cho, role: incident-commander, after: 4m, approve: it burns}, {by: responder, after: 4m, approve: mine, refused: asked for the run}, {by: ivo, role: incident-commander, after: 5m, approve: cut it off}]
      kill_with_approval: [{by: cho, role: incident-commander, approve: it is no backup}, {by: ivo, role: incident-commander, approve: nor anything of ours}]
    expect:
      run: succeeded
      approvals: {isolate_critical: {status: approved, hosts: [a1], quorum: 2, times: 1}, kill_with_approval: {status: approved, hosts: [a1], quorum: 2}}
      order: [isolate, isolate_critical, verdict]
      notified:
        - {to: "log:soc", times: 1, text: &result "after approvals, infected 2 of 3 host(s), isolated 2, NOT isolated 0, processes ended on 2"}
        - {to: "webhook:pager", times: 1, text: *result}
        - {to: "webhook:pager", times: 1, text: 2 hosts are infected}
      asked: [{step: isolate, host: c3, times: 1}, {step: isolate, host: a1, times: 0}]
      outputs: {isolated: [a1, c3], killed: [a1, c3], not_isolated: []}

  an alert that cannot be sent stops nothing:
    inputs: {webhook: pager}
    fakes: {scan: {output: {matches: *notes}}, page_outbreak: {error: io}}
    expect:
      run: succeeded
      outputs: {not_isolated: []}

  nobody says so:
    inputs: {hosts: [a1]}
    fleet: *critical
    expect:
      run: succeeded
      steps:
        scan: skipped
        kill: skipped
        isolate_critical: {status: failed, hosts: {a1: {status: failed, error: approval_expired}}}
        kill_with_approval: {status: failed, hosts: {a1: {status: failed, error: approval_expired}}}
      approvals: {isolate_critical: {status: expired, escalated: true}, kill_with_approval: expired}
      outputs: {infected: [a1], isolated: [], not_isolated: [a1], killed: [], not_killed: [a1]}
      notified: [{to: "log:soc", text: "after approvals, infected 1 of 1 host(s), isolated 0, NOT isolated 1"}]
      took: {at_least: 1h}

  somebody says that they are needed:
    inputs: {webhook: pager}
    fakes: {page_result: {error: io}}
    fleet: *critical
    people: {isolate_critical: {by: cho, deny: it is the payment gateway}, kill_with_approval: {by: cho, deny: it is the disk encryption}}
    expect:
      run: succeeded
      approvals: {isolate_critical: denied, kill_with_approval: denied}
      notified: [{to: "log:soc", text: "isolated 0, NOT isolated 1, processes ended on 0"}]
      asked: [{action: process.kill, times: 0}, {action: host.isolate, times: 0}]
      outputs: {isolated: [], not_isolated: [a1], killed: [], not_killed: [a1]}

  a critical host that cannot be scanned is not clean:
    inputs: {hosts: [a1]}
    fleet: *critical
    fakes: {scan_critical: {output: {matches: [], scanned: 9, truncated: true}}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_scanned: [a1]}}

  a scan of critical hosts that fails stops no other step:
    inputs: {hosts: [a1]}
    fleet: *critical
    fakes: {scan_critical: {error: broken}}
    expect: {run: succeeded, steps: {scan_critical: failed}, outputs: {not_scanned: [a1]}}

  one text is too little to cut a host off without people:
    inputs: {release: true}
    fleet: {h1: , h2: , h3: , h4: , h5: , h6: , h7: , h8: , h9: , h10: , h11: , h12: , h13: , h14: , h15: , h16: , h17: , h18: , h19: , h20: }
    fakes: {scan: [{host: a1, output: {matches: [{path: /home/eve/howto.txt, rule: ransom_note, sha256: *note}]}}, {output: *nothing}]}
    people: {isolate_others: [{by: responder, approve: mine, refused: asked for the run}, {by: cho, role: incident-commander, deny: it is about such notes}], kill_with_approval: {by: cho, deny: it is the backup}}
    expect:
      run: succeeded
      approvals: {isolate_others: {status: denied, hosts: [a1], quorum: 2}}
      asked: [{action: host.isolate, times: 0}, {action: process.kill, times: 0}]
      outputs: {infected: [a1], isolated: [], not_isolated: [a1], still_isolated: []}

  when many hosts are isolated people are asked about the others:
    inputs: {unasked: 1, hosts: &many [ha, hb, hc, hd, he, hf, hg, hh, hi, hj, hk, hl, hm, hn]}
    fleet: {ha: , hb: , hc: , hd: , he: , hf: , hg: , hh: , hi: , hj: , hk: , hl: , hm: , hn: }
    fakes: {scan: {output: {matches: *notes}}}
    people: {isolate_others: [{by: cho, approve: it is everywhere}, {by: ivo, approve: all of them}], kill_with_approval: []}
    expect:
      run: succeeded
      steps: {isolate: failed}
      approvals: {isolate_others: {status: approved, quorum: 2}, kill_with_approval: expired}
      outputs: {isolated: *many, not_isolated: [], still_isolated: *many}

  nobody answers about the others:
    inputs: {hosts: [a1]}
    fakes: {scan: {output: {matches: [{path: /srv/x, rule: ransom_note, sha256: *note}]}}}
    people: {kill_with_approval: []}
    expect: {run: succeeded, approvals: {isolate_others: {status: expired, escalated: true}}, outputs: {isolated: [], not_isolated: [a1]}}

  a gap counts:
    fakes: &gap {scan: {output: {matches: [], scanned: 9, skipped: [{path: /srv/big, code: too_large}]}}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_scanned: [a1, b2, c3]}}

  a gap that the person accepts does not count:
    inputs: {accept_gaps: [too_large]}
    fakes: *gap
    expect: {run: succeeded, outputs: {verdict: clean}}

  accepting one kind of gap accepts no other:
    inputs: {accept_gaps: [too_large]}
    fakes: {scan: {output: {matches: [], scanned: 9, skipped: [{path: /srv/big, code: too_large}, {path: /home/eve/.ssh/id_x, code: secret}]}}}
    expect: {run: succeeded, outputs: {verdict: incomplete}}

  what starts the program is named:
    fakes:
      check: {output: {findings: [{table: startup, severity: high, check: starts-from-temp, place: "/etc/crontab:9", detail: "@reboot root /tmp/x"}]}}
    expect:
      run: succeeded
      asked: [{step: check, times: 1}]
      outputs: {findings: [{host: a1, severity: high, check: starts-from-temp, place: "/etc/crontab:9", detail: "@reboot root /tmp/x"}]}

  an agent without checks changes no result:
    inputs: {hosts: [a1]}
    fakes:
      check: {error: unsupported}
    expect: {run: succeeded, outputs: {killed: [a1], not_checked: [a1]}}
