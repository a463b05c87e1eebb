# Every branch of cryptominer.
playbook: cryptominer
fleet: {a1: , b2: {labels: {criticality: critical}}, c3: }
inputs: {hosts: [a1, b2, c3], accept_gaps: [link_outside]}
fakes:
  check: {output: {findings: [{severity: high, check: second-root, table: accounts, place: "/etc/passwd:2"}]}}
  list_by_name:
    - host: a1
      output: {processes: &byname [{pid: 42, ppid: 1, name: xmrig, exe: /tmp/xmrig, exe_sha256: &rig "2222222222222222222222222222222222222222222222222222222222222222", start_ticks: 7, cmdline: [./xmrig]}]}
    - {output: {processes: []}}
  list_by_path:
    - host: b2
      output: {processes: &byhash [{pid: 43, ppid: 1, name: kworker, exe: /opt/k, exe_sha256: &bad "1111111111111111111111111111111111111111111111111111111111111111", start_ticks: 8, cmdline: [k]}]}
    - {output: {processes: [{pid: 9, name: cat, exe: /tmp/cat}]}}
  scan:
    - {host: b2, output: {matches: [{path: /opt/k, rule: miner_program, sha256: *bad}], scanned: 9}}
    - {output: &nothing {matches: [], scanned: 9, skipped: [{path: /opt, code: not_found}, {path: /var/lib/x/run, code: link_outside}]}}
  startup: [{host: b2, output: {table: startup, rows: [{path: /etc/cron.d/k, sha256: *bad}, {path: /etc/shadow}]}}, {error: unsupported}]
  find_persistence: {output: {matches: [{path: /etc/cron.d/k}]}}
  programs:
    - {host: a1, output: {files: [{path: /tmp/xmrig, sha256: *rig, copies: 2}]}}
    - {output: {files: [{path: /opt/k, sha256: *bad, copies: 2}]}}
  evidence: {output: {files: []}}
  kill: {output: {killed: [{pid: 42, name: x, exe: /x}]}}
  recheck_by_name: {output: {processes: []}}
  recheck_by_path: {output: {processes: []}}
  isolate: {output: {isolated: true, ruleset_sha256: *bad}}
people:
  kill: &two [{by: ann, role: incident-commander, approve: it is a miner}, {by: bob, role: incident-commander, approve: so it is}]
  isolate: *two

cases:
  it is kept, ended, and does not come back:
    people: {isolate: []}
    expect:
      run: succeeded
      steps: {kill: {hosts: {a1: succeeded, b2: succeeded, c3: skipped}}, isolate: skipped}
      asked:
        - {step: evidence, host: b2, with: {paths: [/opt/k, /etc/cron.d/k]}}
        - {step: evidence, host: a1, with: {paths: [/etc/cron.d/k]}}
        - {step: programs, host: a1, with: {processes: [{pid: 42, start_ticks: 7}]}}
        - {step: kill, host: b2, with: {processes: [{pid: 43, start_ticks: 8, exe: /opt/k}]}}
      outputs: {verdict: found, found_on: [a1, b2], running_on: [a1, b2], not_kept: [], killed: [a1, b2], came_back: [], isolated: [], not_looked_at: []}
      took: {at_least: 2m}

  where it comes back the host is isolated, a critical one when two agree:
    inputs: {isolate: true}
    fakes:
      recheck_by_path:
        - {host: a1, output: {processes: [{pid: 90, name: new, exe: /tmp/new, cmdline: [new, "stratum+tcp://198.51.100.7:3333"]}]}}
        - {host: b2, output: {processes: *byhash}}
    expect:
      run: succeeded
      approvals: {isolate: {status: approved, hosts: [b2], quorum: 2}}
      outputs: {came_back: [a1, b2], isolated: [a1, b2]}

  a critical host is left alone when people say no:
    inputs: {isolate: true}
    fakes: {recheck_by_path: {host: b2, output: {processes: *byhash}}, recheck_by_name: {host: a1, output: {processes: *byname}}}
    people: {isolate: {by: ann, deny: it renders}}
    expect: {run: succeeded, approvals: {isolate: denied}, outputs: {came_back: [a1, b2], isolated: [a1]}}

  a critical host is left alone when nobody answers:
    inputs: {isolate: true}
    fakes: {recheck_by_path: {host: b2, output: {processes: *byhash}}, recheck_by_name: {host: a1, output: {processes: *byname}}}
    people: {isolate: []}
    expect: {run: succeeded, approvals: {isolate: expired}, outputs: {isolated: [a1]}}

  people say no to ending it:
    people: {isolate: [], kill: {by: ann, deny: it is ours}}
    expect: {run: succeeded, approvals: {kill: denied}, steps: {recheck_by_path: skipped}, outputs: {verdict: found, killed: []}}

  nobody says that it may be ended:
    people: {isolate: [], kill: []}
    expect: {run: succeeded, approvals: {kill: expired}, steps: {recheck_by_path: skipped}, outputs: {killed: []}}

  without leave it is only kept:
    inputs: {kill: false}
    people: {isolate: [], kill: []}
    expect: {run: succeeded, steps: {kill: skipped, evidence: {hosts: {a1: succeeded}}}}

  nothing is found:
    people: {isolate: [], kill: []}
    fakes: {list_by_name: {output: {processes: []}}, list_by_path: {output: {processes: []}}, scan: {output: *nothing}}
    expect: {run: succeeded, steps: {find_persistence: skipped, evidence: skipped}, outputs: {verdict: not_found, found_on: [], in_part: [a1, b2, c3]}}

  hosts that do not answer make it incomplete:
    inputs: {webhook: soc-hook}
    people: {isolate: [], kill: []}
    fakes: {list_by_name: {error: broken}, list_by_path: {error: broken}, scan: {error: broken}, page: {error: broken}}
    expect: {run: succeeded, steps: {list_by_name: failed, list_by_path: failed, scan: failed, page: failed}, outputs: {verdict: incomplete, not_looked_at: [a1, b2, c3]}}

  what fails is told, and stops nothing:
    inputs: {hosts: [a1], isolate: true}
    people: {isolate: []}
    fakes:
      find_persistence: {error: broken}
      recheck_by_name: {output: {processes: *byname}}
      isolate: {error: nft}
    expect: {run: succeeded, steps: {find_persistence: failed, isolate: failed}, outputs: {killed: [a1], came_back: [a1], isolated: []}}

  a second look that fails says nothing:
    inputs: {hosts: [a1]}
    people: {isolate: []}
    fakes: {kill: {fault: lost}, recheck_by_name: {error: broken}, recheck_by_path: {error: broken}}
    expect: {run: succeeded, steps: {recheck_by_name: failed, recheck_by_path: failed}, outputs: {killed: [], came_back: [], not_looked_at: [a1]}}

  a second look that was cut short says nothing either:
    inputs: {hosts: [a1]}
    people: {isolate: []}
    fakes: {evidence: {error: no_space}, recheck_by_path: {output: {processes: [], truncated: true}}}
    expect: {run: succeeded, steps: {evidence: failed}, outputs: {killed: [a1], came_back: [], not_looked_at: [a1]}}

  what could not be kept lives on:
    inputs: {hosts: [a1]}
    people: {isolate: [], kill: []}
    fakes: {programs: {output: {files: [], skipped: [{path: /tmp/xmrig, code: over_limit}]}}}
    expect: {run: succeeded, steps: {kill: skipped}, outputs: {killed: [], not_kept: [{host: a1, programs: [/tmp/xmrig]}]}}

  it is ended all the same where the input says so:
    inputs: {hosts: [a1], kill_unkept: true}
    people: {isolate: []}
    fakes: {programs: {error: no_space}}
    expect: {run: succeeded, steps: {programs: failed}, outputs: {killed: [a1], not_kept: [{host: a1, programs: [/tmp/xmrig]}]}}

  a scan that was cut short is not a whole one:
    people: {isolate: [], kill: []}
    fakes:
      list_by_name: {output: {processes: []}}
      list_by_path: {output: {processes: []}}
      scan: [{host: a1, output: {matches: [], scanned: 9, truncated: true}}, {host: b2, output: {matches: [], scanned: 9, skipped: [{path: /opt/x, code: limit_cpu}]}}, {output: *nothing}]
    expect: {run: succeeded, outputs: {verdict: incomplete, not_looked_at: [a1, b2]}}

  where no file was to look at nothing is said, nor after a typo:
    inputs: {roots: [/tmp, /dta]}
    people: {isolate: [], kill: []}
    fakes:
      list_by_name: {output: {processes: []}}
      list_by_path: {output: {processes: []}}
      scan: [{host: a1, output: {matches: [], skipped: [{path: /dta, code: not_found}]}}, {output: {matches: [], scanned: 9, skipped: [{path: /dta, code: not_found}]}}]
    expect:
      run: succeeded
      notified: [{to: "log:soc", text: "looked at nowhere: /dta"}]
      outputs: {verdict: incomplete, not_looked_at: [a1], nowhere: [/dta]}

  what cannot be ended is not looked at again:
    inputs: {hosts: [a1]}
    people: {isolate: []}
    fakes: {kill: {error: denied}}
    expect: {run: succeeded, steps: {kill: failed, recheck_by_path: skipped}}

  a list of processes that was cut short, or lacks some, is not a whole one:
    people: {isolate: [], kill: []}
    fakes: {list_by_name: {output: {processes: []}}, list_by_path: [{host: a1, output: {processes: [], unseen: 1}}, {output: {processes: [], truncated: true}}], scan: {output: *nothing}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_looked_at: [a1, b2, c3]}}

  a gap counts:
    people: {isolate: [], kill: []}
    fakes: &gap {scan: {output: {matches: [], scanned: 9, skipped: [{path: /srv/big, code: too_large}]}}, list_by_name: {output: {processes: []}}, list_by_path: {output: {processes: []}}}
    expect: {run: succeeded, outputs: {verdict: incomplete}}

  a gap that the person accepts does not count:
    inputs: {accept_gaps: [too_large]}
    people: {isolate: [], kill: []}
    fakes: *gap
    expect: {run: succeeded, outputs: {verdict: not_found}}

  hosts that could not be checked are named:
    inputs: {hosts: [a1, b2]}
    fakes: {check: {error: unsupported}}
    expect: {run: succeeded, steps: {check: failed}, outputs: {findings: [], not_checked: [a1, b2]}}

  starters come from the table, and from a search where it fails:
    expect:
      run: succeeded
      steps: {find_persistence: {hosts: {a1: succeeded, b2: skipped, c3: skipped}}}
      outputs: {starters: [{host: b2, path: /etc/cron.d/k}, {host: b2, path: /etc/shadow}, {host: a1}], starters_total: 3}
