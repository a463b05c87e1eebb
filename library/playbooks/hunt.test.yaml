# Every branch of hunt.
playbook: hunt
fleet: {a1: {labels: {site: berlin}}, b2: {labels: {site: paris}}, c3: }
inputs: {indicators: "sha256:1111111111111111111111111111111111111111111111111111111111111111"}
fakes:
  check: {output: {findings: []}}
  search: {output: {found: 0, complete: true}}

cases:
  a match is reported beside the gaps:
    inputs: {webhook: soc}
    fakes:
      search: [{host: a1, output: {found: 2, complete: false}}, {host: b2, error: io}]
    expect:
      run: succeeded
      notified: [{to: "log:soc", severity: high, text: "found, matches on 1 of 3"}, {to: "webhook:soc"}]
      outputs_exact: {findings: [], not_checked: [], verdict: found, found_on: [a1], in_part: [a1], not_searched: [b2]}

  labels choose the hosts:
    inputs: {labels: [site=berlin]}
    expect: {run: succeeded, asked: [{step: search, times: 1}], outputs: {verdict: not_found}}

  a host that was searched in part is not clean:
    inputs: {hosts: [a1, c3]}
    fakes: {search: {host: c3, output: {found: 0, complete: false}}}
    expect: {run: succeeded, asked: [{step: search, times: 2}], outputs: {verdict: incomplete, in_part: [c3]}}

  a host that failed is not clean:
    fakes: {search: {host: a1, error: io}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_searched: [a1]}}

  every host fails, and so does the webhook:
    inputs: {webhook: soc}
    fakes: {search: {error: io}, page: {error: io}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_searched: [a1, b2, c3]}}

  values that could not be read are a gap:
    inputs: {indicators_unread: 1}
    expect: {run: succeeded, outputs: {verdict: incomplete}}

  that gap can be accepted:
    inputs: {indicators_unread: 1, accept_unread: true}
    expect: {run: succeeded, outputs: {verdict: not_found}}

  a host that dies during its search is a gap after a minute:
    fleet: {c3: {offline: {from: 10s}}}
    fakes: {search: {host: c3, after: 30m, output: {found: 0, complete: true}}}
    expect:
      run: succeeded
      steps: {search: {hosts: {a1: succeeded, b2: succeeded, c3: {status: failed, error: heartbeat}}}}
      outputs: {verdict: incomplete, not_searched: [c3]}

  an agent that was restarted searches again:
    fakes: {search: {host: a1, attempts: [{error: interrupted}, {output: {found: 0, complete: true}}]}}
    expect: {run: succeeded, outputs: {verdict: not_found}}

  what starts the program is named:
    fakes:
      search: {host: a1, output: {found: 1, complete: true}}
      check: {output: {findings: [{table: startup, severity: high, check: starts-from-temp, place: "/etc/crontab:9", detail: "@reboot root /tmp/x"}]}}
    expect:
      run: succeeded
      asked: [{step: check, times: 1}]
      outputs: {findings: [{host: a1, severity: high, check: starts-from-temp, place: "/etc/crontab:9", detail: "@reboot root /tmp/x"}]}

  an agent without checks changes no result:
    inputs: {hosts: [a1]}
    fakes:
      search: {host: a1, output: {found: 1, complete: true}}
      check: {error: unsupported}
    expect: {run: succeeded, outputs: {verdict: found, not_checked: [a1]}}
