# Every branch of suspicious-process.
playbook: suspicious-process
fleet: {a1: , b2: {labels: {criticality: critical}}, c3: }
inputs: {hosts: [a1, b2, c3], exe: "/tmp/**"}
fakes:
  check: {output: {findings: [{severity: high, check: second-root, table: accounts, place: "/etc/passwd:2"}]}}
  list_processes:
    - host: [a1, b2]
      output: {processes: &seen [{pid: 42, ppid: 1, name: x, exe: /tmp/x, exe_sha256: &bad "1111111111111111111111111111111111111111111111111111111111111111", start_ticks: 7}]}
    - {output: {processes: []}}
  evidence: {output: {files: [{path: /tmp/x, sha256: *bad, copies: 2}]}}
  kill: {output: {killed: [{pid: 42, name: x, exe: /tmp/x}]}}
  recheck: {output: {processes: []}}
  isolate: {output: {isolated: true, ruleset_sha256: *bad}}
people:
  kill: &two [{by: ann, role: incident-commander, approve: it is malware}, {by: bob, role: incident-commander, approve: so it is}]
  isolate: *two

cases:
  it is kept, ended, and does not come back:
    people: {isolate: []}
    expect:
      run: succeeded
      order: [list_processes, verdict, evidence, kill, recheck]
      steps: {kill: {hosts: {a1: succeeded, b2: succeeded, c3: skipped}}, isolate: skipped}
      asked:
        - {step: evidence, host: a1, with: {processes: [{pid: 42, start_ticks: 7}]}}
        - {step: kill, host: a1, with: {signal: KILL, processes: [{pid: 42, start_ticks: 7, exe: /tmp/x}]}}
      notified: [{to: "log:soc", severity: high, text: found on 2 of 3}]
      outputs_exact: {verdict: found, found_on: [a1, b2], executables: [*bad], not_kept: [], killed: [a1, b2], came_back: [], isolated: [], not_looked_at: [],
        not_checked: [], findings: [{host: a1, severity: high, check: second-root, place: "/etc/passwd:2"}, {host: b2, severity: high, check: second-root, place: "/etc/passwd:2"}]}
      took: {at_least: 1m}

  where it comes back the host is isolated, a critical one when two agree:
    inputs: {isolate: true, sha256: [*bad]}
    fakes: {recheck: {output: {processes: *seen}}}
    expect:
      run: succeeded
      approvals: {isolate: {status: approved, hosts: [b2], quorum: 2}}
      steps: {isolate: {hosts: {a1: succeeded, b2: succeeded, c3: skipped}}}
      asked: [{step: isolate, host: a1, times: 1, with: {mode: network, ttl: 4h}}]
      outputs: {came_back: [a1, b2], isolated: [a1, b2]}

  another hash is another program:
    inputs: {sha256: ["2222222222222222222222222222222222222222222222222222222222222222"]}
    people: {kill: [], isolate: []}
    expect:
      run: succeeded
      steps: {evidence: skipped, kill: skipped, recheck: skipped}
      outputs: {verdict: not_found, found_on: []}
      asked: [{action: process.kill, times: 0}]

  a program that could not be hashed may be the one:
    inputs: {sha256: [*bad]}
    people: {kill: [], isolate: []}
    fakes: {list_processes: [{host: a1, output: {processes: [{pid: 42, ppid: 1, name: x, exe: /tmp/x, start_ticks: 7}]}}, {output: {processes: []}}]}
    expect: {run: succeeded, steps: {kill: skipped}, outputs: {verdict: incomplete, found_on: [], not_looked_at: [a1]}}

  nobody agrees that it is ended:
    people: {kill: [], isolate: []}
    expect: {run: succeeded, approvals: {kill: expired}, steps: {kill: {hosts: {a1: failed, b2: failed}}, recheck: skipped}, outputs: {verdict: found, killed: []}}

  a no ends the question:
    people: {kill: {by: ann, deny: it is the backup}, isolate: []}
    expect: {run: succeeded, approvals: {kill: denied}, steps: {kill: {hosts: {a1: failed}}}, outputs: {killed: []}}

  a critical host is left alone when people say no:
    inputs: {isolate: true}
    fakes: {recheck: {output: {processes: *seen}}}
    people: {isolate: {by: ann, deny: that is the payment gateway}}
    expect: {run: succeeded, approvals: {isolate: denied}, steps: {isolate: {hosts: {a1: succeeded, b2: failed}}}, outputs: {isolated: [a1]}}

  a critical host is left alone when nobody answers:
    inputs: {isolate: true}
    fakes: {recheck: {output: {processes: *seen}}}
    people: {isolate: []}
    expect: {run: succeeded, approvals: {isolate: expired}, steps: {isolate: {hosts: {a1: succeeded, b2: failed}}}, outputs: {isolated: [a1]}}

  what cannot be reached makes the answer incomplete:
    inputs: {webhook: soc-hook}
    people: {kill: [], isolate: []}
    fakes: {list_processes: {error: broken}, page: {error: broken}}
    expect: {run: succeeded, steps: {list_processes: failed, page: failed}, outputs: {verdict: incomplete, not_looked_at: [a1, b2, c3]}}

  a second look that fails stops nothing:
    inputs: {hosts: [a1]}
    people: {isolate: []}
    fakes: {recheck: {error: broken}}
    expect: {run: succeeded, steps: {recheck: failed, kill: succeeded}, outputs: {killed: [a1], came_back: [], not_looked_at: [a1]}}

  a process that cannot be ended, and a host that cannot be isolated, are told:
    inputs: {hosts: [a1], isolate: true}
    people: {isolate: []}
    fakes:
      kill: {fault: lost}
      recheck: {output: {processes: *seen}}
      isolate: {error: nft}
    expect: {run: succeeded, steps: {kill: {hosts: {a1: unknown}}, isolate: failed}, outputs: {killed: [], came_back: [a1], isolated: []}}

  where nothing can be ended nothing is looked at again:
    inputs: {hosts: [a1]}
    people: {isolate: []}
    fakes: {kill: {error: denied}}
    expect: {run: succeeded, steps: {kill: failed, recheck: skipped}}

  people may want it seen, not ended:
    inputs: {kill: false}
    people: {kill: [], isolate: []}
    expect: {run: succeeded, steps: {kill: skipped, evidence: succeeded}, asked: [{action: process.kill, times: 0}]}

  a list of processes that was cut short is not a whole one:
    people: {isolate: [], kill: []}
    fakes: {list_processes: {output: {processes: [], truncated: true}}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_looked_at: [a1, b2, c3]}}

  what could not be kept lives on, and is named:
    people: {kill: [], isolate: []}
    fakes: {evidence: [{host: a1, output: {files: [], skipped: [{path: /tmp/x, code: over_limit}]}}, {error: no_space}]}
    expect:
      run: succeeded
      steps: {kill: skipped}
      outputs: {verdict: found, killed: [], not_kept: [{host: a1, programs: [/tmp/x]}, {host: b2, programs: [/tmp/x]}]}

  it is ended all the same where the input says so:
    inputs: {hosts: [a1], kill_unkept: true}
    people: {isolate: []}
    fakes: {evidence: {error: no_space}}
    expect: {run: succeeded, steps: {evidence: failed}, outputs: {killed: [a1], not_kept: [{host: a1, programs: [/tmp/x]}]}}

  a gap counts:
    people: {isolate: [], kill: []}
    fakes: &gap {list_processes: {output: {processes: [], unseen: 3}}}
    expect: {run: succeeded, outputs: {verdict: incomplete}}

  a gap that the person accepts does not count:
    inputs: {accept_gaps: [unseen]}
    people: {isolate: [], kill: []}
    fakes: *gap
    expect: {run: succeeded, outputs: {verdict: not_found}}

  hosts that could not be checked are named:
    inputs: {hosts: [a1, b2]}
    fakes: {check: {error: unsupported}}
    expect: {run: succeeded, steps: {check: failed}, outputs: {findings: [], not_checked: [a1, b2]}}
