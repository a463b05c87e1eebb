# Every branch of enrich-incident.
playbook: enrich-incident
fleet: {a1: , b2: , c3: }
inputs:
  incident: INC-7
  hosts: [a1]
  addresses: [203.0.113.5]
  hashes: [&hash "1111111111111111111111111111111111111111111111111111111111111111"]
fakes:
  trace: {output: {verdict: unknown}}
  not_traced: {output: {id: INC-7, status: open}}
  intel: {output: {type: ip, value: 203.0.113.5, sha256: *hash, verdict: malicious, score: 90}}
  listed: {output: {uid: a}}
  check: {output: {findings: []}}
  judge: {output: {verdict: clean, findings: []}}
  connections: {output: {table: sockets, rows: [], complete: true}}
  logs: {output: {table: timeline, rows: [], complete: true}}
  programs: {output: {table: processes, rows: [], complete: true}}
  files: {output: {matches: [], visited: 9}}
  spread: {output: {uid: b}}
  note: {output: {id: INC-7, status: open}}

cases:
  other hosts have the connection and the file:
    config: &providers {intel_providers: [feed]}
    fakes:
      connections: {host: b2, output: {table: sockets, rows: [{remote_address: 203.0.113.5}], complete: true}}
      files: {host: c3, output: {matches: [{path: /tmp/x, sha256: *hash}]}}
    expect:
      run: succeeded
      asked:
        - {step: listed, with: {indicator: 203.0.113.5, malicious: true}}
        - {step: judge, with: {alert: true}}
        - {step: spread, with: {host: b2, severity: high}}
        - {step: spread, with: {host: c3, severity: medium}}

  the address is only in the log of another host:
    fakes:
      logs: {host: b2, output: {table: timeline, rows: [{kind: request, remote_address: 203.0.113.5}], complete: true}}
    expect:
      run: succeeded
      asked: [{step: logs, with: {changed_since: 7d}}, {step: spread, with: {host: b2, severity: medium}}]

  an incident without agents or indicators asks nobody:
    event:
      class_uid: 2005
      metadata: {product: {name: Cordon}}
      finding_info: {uid: INC-7}
      unmapped: {reported: 1, hosts: [], hosts_total: 0, addresses: [], hashes: [abc]}
    expect: {run: succeeded, asked: [{action: host.query, times: 0}, {action: alert.raise, times: 0}]}

  a host just below the threshold is only checked:
    event: {class_uid: 6007, metadata: {product: {name: Cordon}}, unmapped: {group: G-1000, score: 45, hosts: [a1]}}
    expect:
      run: succeeded
      steps: {check: {hosts: {a1: succeeded}}, judge: succeeded, note: skipped}
      asked: [{action: host.query, times: 0}]

  what did not answer is named:
    config: *providers
    fakes: {intel: {error: broken}, check: {error: io}, connections: {error: io}, logs: {error: io}, programs: {error: io}, files: {error: io}}
    expect:
      run: succeeded
      asked:
        - step: note
          with:
            note: >-
              Looked up 0 of 2 indicators. Checked 0 of 1 hosts: unknown. Indicators on other hosts: 0, on more than ten: 0.
              Missing or partial answers: 8.

  a check that cannot be judged still leaves a note:
    fakes: {judge: {error: broken}}
    expect: {run: succeeded, steps: {intel: skipped, note: succeeded}}

  a check of only some tables says so:
    config: {enrich_tables: [processes]}
    expect:
      run: succeeded
      asked:
        - step: note
          with:
            note: >-
              Looked up 0 of 2 indicators. Checked 1 of 1 hosts (only processes): clean. Indicators on other hosts: 0,
              on more than ten: 0. Missing or partial answers: 0.

  a trace that fails is named:
    fakes: {trace: {error: run_failed}}
    expect: {run: succeeded, steps: {not_traced: succeeded}}
