# Every branch of failed-logins.
playbook: failed-logins
fleet: {a1: , b2: {labels: {criticality: critical}}, c3: }
inputs: {hosts: [a1, b2, c3], ip: 203.0.113.9}
fakes:
  check: {output: {findings: [{severity: high, check: second-root, table: accounts, place: "/etc/passwd:2"}]}}
  scan:
    - host: [a1, b2]
      output: {matches: [{path: /var/log/auth.log, rule: some_failed, sha256: &log "2222222222222222222222222222222222222222222222222222222222222222"}, {path: /var/log/auth.log, rule: succeeded, sha256: *log}, &read {path: /var/log/auth.log, rule: has_logins, sha256: *log}]}
    - {output: {matches: [{path: /var/log/auth.log, rule: some_failed, sha256: *log}, {path: /var/log/auth.log, rule: many_failed, sha256: *log}, *read]}}
  logins: {error: unsupported}
  isolate: {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}
  logs: {output: {files: []}}
  sessions: {output: {hostname: x, users_logged_in: [eve]}}
people:
  isolate: [{by: ann, role: incident-commander, approve: he is in}, {by: bob, role: incident-commander, approve: so he is}]

cases:
  where a login succeeded after failures the host is cut off:
    inputs: {isolate: true}
    expect:
      run: succeeded
      approvals: {isolate: {status: approved, hosts: [b2], quorum: 2}}
      steps: {isolate: {hosts: {a1: succeeded, b2: succeeded, c3: skipped}}, logs: {hosts: {c3: succeeded}}}
      asked: [{step: logs, times: 3}, {step: sessions, times: 2}]
      notified: [{to: "log:soc", severity: critical, text: 203.0.113.9}]
      outputs: {verdict: entered, entered: [a1, b2], attacked: [c3], logged_in: [{host: a1, users: [eve]}, {host: b2}], isolated: [a1, b2], not_looked_at: []}

  failures alone isolate nothing:
    inputs: {isolate: true}
    people: {isolate: []}
    fakes: {scan: {output: {matches: [{path: /var/log/secure, rule: some_failed, sha256: *log}, {path: /var/log/secure, rule: many_failed, sha256: *log}]}}}
    expect:
      run: succeeded
      steps: {isolate: skipped, sessions: skipped}
      outputs: {verdict: attacked, attacked: [a1, b2, c3], isolated: []}

  logins without failures are no attack:
    people: {isolate: []}
    fakes: {scan: {output: {matches: [{path: /var/log/secure, rule: succeeded, sha256: *log}, *read]}}}
    expect:
      run: succeeded
      steps: {logs: skipped}
      outputs: {verdict: below_thresholds, succeeded: [a1, b2, c3], entered: []}

  a critical host is left alone when people say no:
    inputs: {isolate: true}
    people: {isolate: {by: ann, deny: it is our scanner}}
    expect: {run: succeeded, approvals: {isolate: denied}, outputs: {isolated: [a1]}}

  a critical host is left alone when nobody answers:
    inputs: {isolate: true}
    people: {isolate: []}
    expect: {run: succeeded, approvals: {isolate: expired}, outputs: {isolated: [a1]}}

  hosts that do not answer make it incomplete:
    inputs: {webhook: soc-hook}
    people: {isolate: []}
    fakes: {scan: {error: broken}, page: {error: broken}}
    expect: {run: succeeded, steps: {scan: failed, page: failed}, outputs: {verdict: incomplete, not_looked_at: [a1, b2, c3]}}

  what fails is told, and stops nothing:
    inputs: {hosts: [a1], isolate: true}
    people: {isolate: []}
    fakes: {isolate: {error: nft}, logs: {error: no_space}, sessions: {error: broken}}
    expect: {run: succeeded, steps: {isolate: failed, logs: failed, sessions: failed}, outputs: {verdict: entered, isolated: [], logged_in: []}}

  logs that were not wholly read, and hosts without any, are no answer:
    people: {isolate: []}
    fakes:
      scan:
        - {host: a1, output: {matches: [*read], skipped: [{path: /var/log/auth.log, code: limit_memory}]}}
        - {host: b2, output: {matches: []}}
        - {output: {matches: [*read]}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_looked_at: [a1, b2]}}

  a gap counts:
    people: {isolate: []}
    fakes: &gap {scan: {output: {matches: [*read], scanned: 1, skipped: [{path: /var/log/old, code: link_outside}]}}}
    expect: {run: succeeded, outputs: {verdict: incomplete}}

  a gap that the person accepts does not count:
    inputs: {accept_gaps: [link_outside]}
    people: {isolate: []}
    fakes: *gap
    expect: {run: succeeded, outputs: {verdict: below_thresholds}}

  a mistyped folder beside a good one is named:
    inputs: {roots: [/var/log, /srv/lgo/]}
    people: {isolate: []}
    fakes: {scan: {output: {matches: [*read], scanned: 1, skipped: [{path: /srv/lgo, code: not_found}]}}}
    expect: {run: succeeded, outputs: {verdict: incomplete, nowhere: [/srv/lgo]}}

  hosts that could not be checked are named:
    inputs: {hosts: [a1, b2]}
    fakes: {check: {error: unsupported}}
    expect: {run: succeeded, steps: {check: failed}, outputs: {findings: [], not_checked: [a1, b2]}}

  logins that only the journal has are judged:
    fakes:
      scan: {output: {matches: []}}
      logins:
        - {host: a1, output: {table: logins, complete: true, rows: [{kind: login}, &f {kind: failed}]}}
        - {host: b2, output: {table: logins, complete: true, rows: [*f, *f, *f, *f, *f, *f, *f, *f, *f, *f]}}
        - {output: {table: logins, rows: [], gaps: [{path: /var/log/btmp, code: not_found}]}}
    expect:
      run: succeeded
      asked: [{step: logins, host: a1, with: {equals: {remote_host: [203.0.113.9]}}}]
      outputs: {verdict: entered, entered: [a1], succeeded: [a1], attacked: [b2], not_looked_at: [c3]}

  hosts without text logs and without tables are no answer:
    fakes: {scan: {output: {matches: []}}}
    expect: {run: succeeded, steps: {logins: failed}, outputs: {verdict: incomplete, not_looked_at: [a1, b2, c3]}}
