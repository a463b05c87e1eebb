# Every branch of ioc-sweep.
playbook: ioc-sweep
fleet: {a1: , b2: , c3: }
inputs: {hosts: [a1, b2, c3]}
fakes:
  check: {output: {findings: []}}
  hashes: {output: {matches: [], visited: 9, errors: [{path: /srv, code: not_found}]}}
  large_files: {output: {matches: [], visited: 9}}
  yara: {output: {matches: [], scanned: 9, skipped: [{path: /srv, code: not_found}]}}

cases:
  a file is found by its hash and another by a rule:
    inputs:
      sha256: [&bad "1111111111111111111111111111111111111111111111111111111111111111"]
      rules: "rule x { condition: true }"
      collect: true
    fakes:
      hashes: [{host: a1, output: {matches: [{path: /opt/bad, sha256: *bad}], truncated: true}}]
      yara: [{host: [a1, b2], output: {scanned: 9, matches: [{path: /opt/bad, rule: x, sha256: *bad}]}}]
      evidence: {output: {files: []}}
    expect:
      run: succeeded
      steps: {evidence: {hosts: {a1: succeeded, b2: succeeded, c3: skipped}}}
      asked:
        - {step: hashes, times: 3}
        - {step: evidence, host: a1, with: {paths: [/opt/bad]}}
      notified: [{to: "log:soc", severity: high, text: "found, on 2 of 3"}]
      outputs_exact: {findings: [], not_checked: [], verdict: found, found_on: [a1, b2], by_hash: [a1], by_rule: [a1, b2], cut_short: [a1], not_asked: 0, not_searched: [], in_part: [], nowhere: [], collected_in_part: []}

  nothing is found, and nothing is touched:
    inputs: {sha256: [*bad], rules: "rule x { condition: true }"}
    expect:
      run: succeeded
      steps: {evidence: skipped}
      outputs: {verdict: not_found, found_on: [], not_searched: [], nowhere: []}
      asked: [{action: file.collect, times: 0}]

  what was cut short was not searched:
    inputs: {sha256: [*bad], rules: "rule x { condition: true }"}
    fakes:
      hashes: {host: a1, output: {matches: [], visited: 9, truncated: true}}
      yara: {host: b2, output: {matches: [], scanned: 9, skipped: [{path: /opt/x, code: limit_cpu}]}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_searched: [a1, b2]}}

  where nothing was to look at nothing is said:
    inputs: {sha256: [*bad], rules: "rule x { condition: true }", roots: [/data]}
    fakes:
      hashes:
        - {host: a1, output: {matches: [], errors: [{path: /data, code: not_found}]}}
        - {host: b2, output: {matches: [], visited: 1, errors: [{path: /data/disk, code: other_mount}]}}
        - {output: {matches: [], visited: 9}}
      yara: [{host: c3, output: {matches: [], skipped: [{path: /data/big, code: too_large}]}}, {output: {matches: [], scanned: 9}}]
    expect: {run: succeeded, steps: {hashes: succeeded, yara: succeeded}, outputs: {verdict: incomplete, not_searched: [a1, b2, c3], nowhere: []}}

  a typo finds nothing:
    inputs: {sha256: [*bad], roots: [/home, /hoem/]}
    fakes: {hashes: {output: {matches: [], visited: 9, errors: [{path: /hoem, code: not_found}]}}}
    expect:
      run: succeeded
      notified: [{to: "log:soc", severity: medium, text: "incomplete, on 0 of 3 host(s), looked at nowhere: /hoem"}]
      outputs: {verdict: incomplete, not_searched: [], nowhere: [/hoem]}

  a folder that only some hosts have is no typo:
    inputs: {sha256: [*bad], rules: "rule x { condition: true }", roots: [/home, /data]}
    fakes:
      hashes: [{host: a1, output: {matches: [], visited: 9}}, {output: {matches: [], visited: 9, errors: [{path: /data, code: not_found}]}}]
      yara: [{host: a1, output: {matches: [], scanned: 9}}, {output: {matches: [], scanned: 9, skipped: [{path: /data, code: not_found}]}}]
    expect: {run: succeeded, outputs: {verdict: not_found, not_searched: [], nowhere: []}}

  where only a part was to be seen the verdict says so:
    inputs: {sha256: [*bad], rules: "rule x { condition: true }"}
    fakes:
      hashes:
        - {host: a1, output: {matches: [], visited: 9, errors: [{path: /srv, code: partly_outside_policy}]}}
        - {host: b2, output: {matches: [], visited: 3, errors: [{path: /opt/x, code: denied}, {path: /opt/y, code: denied}, {path: /opt/z, code: denied}]}}
        - {output: {matches: [], visited: 9}}
      yara: [{host: c3, output: {matches: [], scanned: 9, skipped: [{path: /var/www/html, code: link_outside}]}}, {output: {matches: [], scanned: 9}}]
    expect:
      run: succeeded
      notified: [{to: "log:soc", text: "incomplete, on 0 of 3 host(s), only a part seen on 3"}]
      outputs: {verdict: incomplete, not_searched: [a1, b2, c3], in_part: [a1, b2, c3], nowhere: []}

  a folder that is a link was not searched:
    inputs: {sha256: [*bad]}
    fakes: {hashes: {host: a1, output: {matches: [], visited: 9, errors: [{path: /home, code: symlink}]}}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_searched: [a1]}}

  with nothing to look for nothing is asked:
    expect:
      run: succeeded
      steps: {hashes: skipped, yara: skipped, verdict: {output: {verdict: nothing_to_look_for}}}
      asked: [{action: file.find, times: 0}, {action: scan.yara, times: 0}]

  hosts that are away make the answer incomplete:
    inputs: {sha256: [*bad], rules: "rule x { condition: true }"}
    fleet: {b2: {online: false}}
    expect:
      run: succeeded
      outputs: {verdict: incomplete, not_searched: [b2]}
      notified: [{to: "log:soc", severity: medium}]

  failures stop the sweep before it goes over the fleet:
    fleet: {h1: , h2: , h3: , h4: , h5: , h6: , h7: , h8: , h9: , h10: , h11: , h12: , h13: , h14: , h15: , h16: , h17: , h18: , h19: , h20: , h21: , h22: , h23: , h24: , h25: , h26: , h27: , h28: , h29: , h30: }
    inputs: {webhook: soc-hook, hosts: [h1, h2, h3, h4, h5, h6, h7, h8, h9, h10, h11, h12, h13, h14, h15, h16, h17, h18, h19, h20, h21, h22, h23, h24, h25, h26, h27, h28, h29, h30], sha256: [*bad], rules: "rule x { condition: true }"}
    fakes: {hashes: {error: io}, yara: {error: invalid_rules}, page: {error: broken}}
    expect:
      run: succeeded
      steps: {hashes: failed, yara: failed, page: failed}
      asked: [{step: hashes, times: 11}, {step: yara, times: 11}]
      outputs:
        verdict: incomplete
        not_asked: 38
        not_searched: [h1, h10, h11, h12, h13, h14, h15, h16, h17, h18, h19, h2, h20, h21, h22, h23, h24, h25, h26, h27, h28, h29, h3, h30, h4, h5, h6, h7, h8, h9]

  evidence that cannot be copied stops nothing:
    inputs: {sha256: [*bad], collect: true}
    fakes:
      hashes: {output: {matches: [{path: /opt/bad, sha256: *bad}]}}
      evidence: {error: no_space}
    expect:
      run: succeeded
      steps: {evidence: failed, yara: skipped}
      outputs: {verdict: found, found_on: [a1, b2, c3]}

  values of the list that were left out are a gap:
    inputs: {sha256: [*bad], sha256_unread: 1}
    expect: {run: succeeded, outputs: {verdict: incomplete}}

  a gap counts:
    inputs: {sha256: [*bad], rules: "rule x { condition: true }"}
    fakes: &gap {yara: {output: {matches: [], scanned: 9, skipped: [{path: /srv/big, code: too_large}]}}}
    expect: {run: succeeded, outputs: {verdict: incomplete}}

  a gap that the person accepts does not count:
    inputs: {sha256: [*bad], rules: "rule x { condition: true }", accept_gaps: [too_large]}
    fakes: *gap
    expect: {run: succeeded, outputs: {verdict: not_found, in_part: [a1, b2, c3]}}

  a file that is too large to be hashed is a gap:
    inputs: {sha256: [*bad]}
    fakes: {large_files: {host: a1, output: {matches: [{path: /srv/big}], visited: 9}}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_searched: [a1], in_part: [a1]}}

  hosts that do not list their large files may have some:
    inputs: {sha256: [*bad]}
    fakes: {large_files: {error: broken}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_searched: [a1, b2, c3]}}

  a large file that the person accepts is still named:
    inputs: {sha256: [*bad], accept_gaps: [too_large]}
    fakes: {large_files: {host: a1, output: {matches: [{path: /srv/big}], visited: 9}}}
    expect: {run: succeeded, outputs: {verdict: not_found, in_part: [a1]}}

  what starts the program is named:
    inputs: {sha256: [*bad]}
    fakes:
      hashes: {host: a1, output: {matches: [{path: /tmp/x, sha256: *bad}]}}
      check: {output: {findings: [{table: startup, severity: high, check: starts-from-temp, place: "/etc/crontab:9", detail: "@reboot root /tmp/x"}]}}
    expect:
      run: succeeded
      asked: [{step: check, times: 1}]
      outputs: {findings: [{host: a1, severity: high, check: starts-from-temp, place: "/etc/crontab:9", detail: "@reboot root /tmp/x"}]}

  an agent without checks changes no result:
    inputs: {hosts: [a1], sha256: [*bad]}
    fakes:
      hashes: {host: a1, output: {matches: [{path: /tmp/x, sha256: *bad}]}}
      check: {error: unsupported}
    expect: {run: succeeded, outputs: {verdict: found, not_checked: [a1]}}
