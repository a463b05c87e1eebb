# Every branch of un-isolate.
playbook: un-isolate
fleet: {a1: , b2: , c3: }
inputs: {hosts: [a1, b2, c3], reason: cleaned and patched}
fakes:
  inspect: {output: {findings: []}}
  verify: {output: {findings: []}}
  release: {output: {released: true, was_isolated: true}}
people:
  release: [{by: ann, role: incident-commander, approve: seen and clean}, {by: ben, role: incident-commander, approve: the same here}]

cases:
  one host, then the next, then the rest:
    expect:
      run: succeeded
      steps: {check: skipped, release: {status: succeeded, hosts: {a1: succeeded, b2: succeeded, c3: succeeded}}}
      approvals: {release: {status: approved, times: 3}}
      asked:
        - {action: host.release, host: a1, times: 1}
        - {action: host.release, times: 3}
      notified: [{to: "log:soc", text: 3 of 3 host}]
      outputs_exact: {findings: [], not_checked: [], released: [a1, b2, c3], was_not_isolated: [], foreign_edits: [], still_infected: [], not_released: [], nowhere: []}
      took: {at_least: 10m}

  without approve_all only a critical host waits for people:
    inputs: {approve_all: false}
    fleet: {c3: {labels: {criticality: critical}}}
    expect:
      run: succeeded
      approvals: {release: {status: approved, times: 1}}
      outputs: {released: [a1, b2, c3]}

  a host that still has the file, and one that could not be searched, stay isolated:
    inputs: {sha256: [&bad "1111111111111111111111111111111111111111111111111111111111111111"]}
    fleet: {c3: {online: false}}
    people: {release: {by: ann, approve: seen and clean}}      # one host is left, which one person can let go
    fakes:
      check:
        - {host: a1, output: {matches: [], visited: 9, errors: [{path: /srv, code: not_found}]}}
        - {host: b2, output: {matches: [{path: /opt/x, sha256: *bad}]}}
    expect:
      run: succeeded
      steps: {check: {hosts: {c3: expired}}, release: {hosts: {a1: succeeded, b2: skipped, c3: skipped}}}
      outputs: {released: [a1], still_infected: [b2], not_released: [b2, c3]}

  what was changed by others, and what was not isolated, is named:
    fakes:
      release: {output: {released: true, was_isolated: false, foreign_edits: [a chain was added]}}
    expect:
      run: succeeded
      outputs: {released: [], was_not_isolated: [a1, b2, c3], foreign_edits: [a1, b2, c3]}

  a no leaves everything as it is:
    people: {release: {by: ann, deny: not tonight}}
    inputs: {webhook: soc-hook}
    fakes: {page: {error: broken}}
    expect:
      run: succeeded
      steps: {release: failed, page: failed}
      asked: [{action: host.release, times: 0}]
      outputs: {released: [], not_released: [a1, b2, c3]}

  who asks does not agree with himself, also about one host of many:
    inputs: {hosts: [a1]}
    fleet: {h1: , h2: , h3: , h4: , h5: , h6: , h7: , h8: , h9: , h10: , h11: , h12: , h13: , h14: , h15: , h16: , h17: , h18: , h19: , h20: }
    people: {release: {by: responder, approve: it is fine, refused: asked for the run}}
    expect:
      run: succeeded
      approvals: {release: expired}
      steps: {release: failed}
      asked: [{action: host.release, times: 0}]

  nothing is tried out on a critical host:
    fleet: {a1: {labels: {criticality: Critical}}}
    fakes: {release: {error: nft}}
    expect:
      run: succeeded
      asked: [{action: host.release, times: 1}, {action: host.release, host: b2, times: 1}]

  the first that cannot be released stops the rest:
    fakes: {release: {error: nft}}
    expect:
      run: succeeded
      steps: {release: failed}
      asked: [{action: host.release, times: 1}]

  where nothing could be searched nothing is released:
    inputs: {sha256: [*bad]}
    people: {release: []}
    fakes: {check: {error: io}}
    expect:
      run: succeeded
      steps: {check: failed, release: skipped}
      outputs: {not_released: [a1, b2, c3], still_infected: []}

  nothing found in a part is not nothing found:
    inputs: {hosts: [a1], sha256: [*bad]}
    people: {release: []}
    fakes: {check: {output: {matches: [], visited: 9, truncated: true}}}
    expect: {run: succeeded, steps: {release: skipped}, outputs: {not_released: [a1]}}

  a host that could not be read, and one where nothing was to search, stay isolated:
    inputs: {sha256: [*bad]}
    people: {release: []}
    fakes:
      check:
        - {host: a1, output: {matches: [], visited: 9, errors: [{path: /home, code: io}]}}
        - {host: b2, output: {matches: [], errors: [{path: /home, code: not_found}, {path: /srv, code: denied}]}}
        - {host: c3, output: {matches: [], visited: 2, errors: [{path: /srv/disk, code: other_mount}, {path: /srv/hr, code: denied}]}}
    expect: {run: succeeded, steps: {release: skipped}, outputs: {not_released: [a1, b2, c3]}}

  a typo lets nobody go:
    inputs: {sha256: [*bad], roots: [/home, /otp/]}
    people: {release: []}
    fakes: {check: {output: {matches: [], visited: 9, errors: [{path: /otp, code: not_found}]}}}
    expect:
      run: succeeded
      steps: {check: succeeded, release: skipped}
      notified: [{to: "log:soc", text: "looked at nowhere: /otp"}]
      outputs: {not_released: [a1, b2, c3], nowhere: [/otp]}

  a folder that only some hosts have, or of which a part is accepted to lie elsewhere, holds nobody back:
    inputs: {accept_gaps: [partly_outside_policy, link_outside], sha256: [*bad], roots: [/home, /data]}
    fakes: {check: [{host: a1, output: {matches: [], visited: 9, errors: [{path: /data, code: partly_outside_policy}, {path: /home/x, code: link_outside}]}}, {output: {matches: [], visited: 9, errors: [{path: /data, code: not_found}]}}]}
    expect: {run: succeeded, outputs: {released: [a1, b2, c3], nowhere: []}}

  a gap counts:
    inputs: {sha256: [*bad]}
    people: {release: []}
    fakes: &gap {check: {output: {matches: [], visited: 9, errors: [{path: /home/eve, code: other_mount}]}}}
    expect: {run: succeeded, outputs: {released: [], not_released: [a1, b2, c3]}}

  a gap that the person accepts does not count:
    inputs: {sha256: [*bad], accept_gaps: [other_mount]}
    fakes: *gap
    expect: {run: succeeded, outputs: {released: [a1, b2, c3]}}

  people are warned of a compromised host, and still decide:
    inputs: {webhook: soc}
    fakes:
      inspect: &unclean
        - {host: b2, output: {findings: [{table: startup, severity: high, check: starts-from-temp, place: "/etc/crontab:9", detail: "@reboot root /tmp/x"}]}}
        - {host: c3, output: {findings: [], gaps: [{path: /etc/cron.d, code: denied}]}}
    expect:
      run: succeeded
      steps: {warn: succeeded, page_warning: succeeded}
      outputs: {released: [a1, b2, c3], not_checked: [c3], findings: [{host: b2, severity: high, check: starts-from-temp, place: "/etc/crontab:9", detail: "@reboot root /tmp/x"}]}

  without a webhook the warning is only logged:
    fakes: {inspect: *unclean}
    expect: {run: succeeded, steps: {warn: succeeded, page_warning: skipped}}

  with require_clean a finding or a gap keeps a host isolated:
    inputs: {require_clean: true, webhook: soc}
    people: {release: {by: ann, approve: seen and clean}}
    fakes: {verify: *unclean, page_warning: {error: io}}
    expect: {run: succeeded, outputs: {released: [a1], not_released: [b2, c3]}}

  agents without checks are released:
    fakes: {inspect: {error: unsupported}}
    expect: {run: succeeded, outputs: {released: [a1, b2, c3], not_checked: [a1, b2, c3]}}

  no release waits for a check that only informs:
    fakes: {inspect: {after: 50s, output: {findings: []}}}
    expect: {run: succeeded, outputs: {released: [a1, b2, c3]}, took: {at_most: 10m40s}}

  with require_clean agents without checks stay isolated:
    inputs: {require_clean: true}
    people: {release: []}
    fakes: {verify: {error: unsupported}}
    expect: {run: succeeded, outputs: {not_released: [a1, b2, c3], not_checked: [a1, b2, c3]}}
