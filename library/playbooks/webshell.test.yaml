# Every branch of webshell.
playbook: webshell
fleet: {a1: , b2: {labels: {criticality: critical}}, c3: }
inputs: {hosts: [a1, b2, c3]}
fakes:
  check: {output: {findings: [{severity: high, check: second-root, table: accounts, place: "/etc/passwd:2"}]}}
  scan:
    - {host: [a1, b2], output: {matches: &file [{path: /var/www/x.php, rule: php_request_into_code, sha256: &bad "1111111111111111111111111111111111111111111111111111111111111111"}], scanned: 9}}
    - {output: &nothing {matches: [], scanned: 9, skipped: [{path: /srv/http, code: not_found}]}}
  processes:
    - host: [a1]
      output: {processes: &shell [{pid: 7, ppid: 1, name: php-fpm8.4, exe: /usr/sbin/php-fpm8.4}, {pid: 42, ppid: 7, name: sh, exe: /usr/bin/dash, start_ticks: 9}, {pid: 50, ppid: 1, name: bash, exe: /usr/bin/bash}]}
    - {output: {processes: [{pid: 50, ppid: 1, name: bash, exe: /usr/bin/bash}]}}
  isolate: {output: {isolated: true, ruleset_sha256: *bad}}
  evidence: {output: {files: []}}
  logs: {output: {files: []}}
  kill: {output: {killed: [{pid: 42, name: sh, exe: /usr/bin/dash}]}}
  recheck: {output: {processes: [{pid: 7, ppid: 1, name: php-fpm8.4}, {pid: 50, ppid: 1, name: bash}]}}
people:
  kill: &two [{by: ann, role: incident-commander, approve: it is a shell}, {by: bob, role: incident-commander, approve: so it is}]
  isolate: *two

cases:
  files and shells are found, kept, cut off and ended:
    inputs: {isolate: true}
    expect:
      run: succeeded
      approvals: {isolate: {status: approved, hosts: [b2], quorum: 2}, kill: {status: approved, hosts: [a1]}}
      steps: {isolate: {hosts: {a1: succeeded, b2: succeeded, c3: skipped}}}
      asked:
        - {step: kill, times: 1, with: {processes: [{pid: 42, start_ticks: 9, exe: /usr/bin/dash}], with_children: true}}
        - {step: evidence, host: b2, with: {paths: [/var/www/x.php]}}
        - {step: logs, times: 2}
      notified: [{to: "log:soc", severity: critical}]
      outputs: {verdict: found, found_on: [a1, b2], shells_on: [a1], isolated: [a1, b2], killed: [a1], came_back: [], not_looked_at: []}
      took: {at_least: 1m}

  what a shell started is ended with it, and what comes back is told:
    inputs: {hosts: [a1]}
    people: {isolate: []}
    fakes:
      processes: {output: {processes: [{pid: 7, ppid: 1, name: httpd}, {pid: 45, ppid: 44, name: nc}, {pid: 44, ppid: 43, name: python3}, {pid: 43, ppid: 7, name: sh}, {pid: 50, ppid: 1, name: bash}]}}
      recheck: {output: {processes: *shell}}
    expect:
      run: succeeded
      asked: [{step: kill, with: {processes: [{pid: 45}, {pid: 44}, {pid: 43}]}}]
      outputs: {killed: [a1], came_back: [a1]}

  a second look that fails is told:
    inputs: {hosts: [a1]}
    people: {isolate: []}
    fakes: {recheck: {error: broken}}
    expect: {run: succeeded, steps: {recheck: failed}, outputs: {came_back: [], not_looked_at: [a1]}}

  without leave to isolate and to end it only looks:
    inputs: {kill: false}
    people: {kill: [], isolate: []}
    expect:
      run: succeeded
      steps: {isolate: skipped, kill: skipped}
      outputs: {verdict: found, isolated: [], killed: []}

  people say no:
    inputs: {isolate: true}
    people: {isolate: {by: ann, deny: that is the shop}, kill: {by: ann, deny: it is the updater}}
    expect: {run: succeeded, approvals: {isolate: denied, kill: denied}, outputs: {isolated: [a1], killed: []}}

  people are asleep:
    inputs: {isolate: true}
    people: {isolate: [], kill: []}
    expect: {run: succeeded, approvals: {isolate: expired, kill: expired}, outputs: {isolated: [a1], killed: []}}

  nothing is found:
    people: {kill: [], isolate: []}
    fakes: {scan: {output: *nothing}, processes: {output: {processes: []}}}
    expect:
      run: succeeded
      steps: {isolate: skipped, evidence: skipped, logs: skipped, kill: skipped}
      outputs: {verdict: not_found, found_on: []}

  a stock Debian host with nginx is clean:
    inputs: {hosts: [c3]}
    people: {kill: [], isolate: []}
    fakes:
      scan: {output: {matches: [], scanned: 2, skipped: [{path: /srv/www, code: not_found}, {path: /srv/http, code: not_found}, {path: /opt/tomcat/webapps, code: not_found}]}}
      processes: {output: {processes: [{pid: 7, ppid: 1, name: nginx, exe: /usr/sbin/nginx}, {pid: 50, ppid: 1, name: bash, exe: /usr/bin/bash}]}}
    expect:
      run: succeeded
      asked: [{step: scan, with: {missing: allow}}]
      outputs: {verdict: not_found, not_looked_at: [], nowhere: []}

  hosts that do not answer make it incomplete:
    inputs: {webhook: soc-hook}
    people: {kill: [], isolate: []}
    fakes: {scan: {error: broken}, processes: {error: broken}, page: {error: broken}}
    expect:
      run: succeeded
      steps: {scan: failed, processes: failed, page: failed}
      outputs: {verdict: incomplete, not_looked_at: [a1, b2, c3]}

  what fails is told, and stops nothing:
    inputs: {hosts: [a1], isolate: true}
    people: {isolate: []}
    fakes: {isolate: {error: nft}, evidence: {error: no_space}, logs: {error: no_space}, kill: {error: denied}}
    expect:
      run: succeeded
      steps: {isolate: failed, evidence: failed, logs: failed, kill: failed}
      outputs: {verdict: found, isolated: [], killed: []}

  a list of processes that was cut short, or lacks some, is not a whole one:
    people: {isolate: [], kill: []}
    fakes: {processes: [{host: a1, output: {processes: [], unseen: 1}}, {output: {processes: [], truncated: true}}], scan: {output: *nothing}}
    expect: {run: succeeded, outputs: {verdict: incomplete, not_looked_at: [a1, b2, c3]}}

  a scan that was cut short is not a whole one:
    people: {isolate: [], kill: []}
    fakes:
      processes: {output: {processes: []}}
      scan: [{host: a1, output: {matches: [], scanned: 9, truncated: true}}, {host: b2, output: {matches: [], scanned: 9, skipped: [{path: /var/www/x, code: limit_cpu}]}}, {output: *nothing}]
    expect: {run: succeeded, outputs: {verdict: incomplete, not_looked_at: [a1, b2]}}

  a host without a web folder was not looked at, nor one where it is a link:
    people: {isolate: [], kill: []}
    fakes:
      processes: {output: {processes: []}}
      scan: [{host: a1, output: {matches: [], skipped: [{path: /var/www, code: not_found}]}}, {host: b2, output: {matches: [], scanned: 9, skipped: [{path: /opt/tomcat/webapps, code: symlink}]}}, {output: *nothing}]
    expect: {run: succeeded, outputs: {verdict: incomplete, not_looked_at: [a1, b2], nowhere: []}}

  a typo finds nothing:
    inputs: {roots: [/var/www, /var/www/up, /opt/shpo]}
    people: {isolate: [], kill: []}
    fakes:
      processes: {output: {processes: []}}
      scan: {output: {matches: [], scanned: 9, skipped: [{path: /opt/shpo, code: not_found}]}}
    expect:
      run: succeeded
      notified: [{to: "log:soc", text: "looked at nowhere: /opt/shpo"}]
      outputs: {verdict: incomplete, not_looked_at: [], nowhere: [/opt/shpo]}

  a glob that is not valid scans nothing, and calls no host clean:
    inputs: {globs: ["*.php", "[a"]}
    people: {isolate: [], kill: []}
    fakes: {processes: {output: {processes: []}}}
    expect: {run: succeeded, steps: {scan: failed}, outputs: {verdict: incomplete, not_looked_at: [a1, b2, c3]}}

  a gap counts:
    people: {isolate: [], kill: []}
    fakes: &gap {scan: {output: {matches: [], scanned: 9, skipped: [{path: /srv/big, code: too_large}]}}, processes: {output: {processes: []}}}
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
