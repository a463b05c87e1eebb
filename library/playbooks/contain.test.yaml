# Every branch of contain.
playbook: contain
fleet: {a1: {facts: {recorder: {since_ms: 1}}}, b2: }
inputs:
  incident: INC-1
  proposal: &hash "5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e"
  hosts: [a1]
  log_hosts: [a1]
  files: [{host: a1, paths: [/etc/crontab]}]
  secret_files: [{host: a1, paths: [/etc/shadow]}]
  items:
    - {number: 0, id: i0, why: test, hosts: [a1], step: addresses, parameters: {address: 203.0.113.5}}
    - {number: 1, id: i1, why: test, hosts: [a1], step: keys, parameters: {user: deploy, fingerprint: "SHA256:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"}}
    - {number: 2, id: i2, why: test, hosts: [a1], step: accounts, parameters: {user: sysmon}}
    - {number: 3, id: i3, why: test, hosts: [a1], step: traits, parameters: {path: /tmp/a, sha256: *hash, only: setuid, secrets: false}}
    - {number: 4, id: i4, why: test, hosts: [a1], step: units, parameters: {unit: a.service}}
    - {number: 5, id: i5, why: test, hosts: [a1], step: lines, parameters: {path: /etc/crontab, text: a, secrets: false}}
    - {number: 6, id: i6, why: test, hosts: [a1], step: links, parameters: {path: /tmp/b, target: /tmp/c, secrets: false}}
    - {number: 7, id: i7, why: test, hosts: [a1], step: files, parameters: {path: /tmp/c, sha256: *hash, secrets: false}}
    - {number: 8, id: i8, why: test, hosts: [a1], step: processes, parameters: {processes: [{pid: 7, start_ticks: 9}]}}
    - {number: 9, id: i9, why: test, hosts: [a1], step: access_keys, parameters: {connection: aws, key_id: AKIAIOSFODNN7EXAMPLE}}
    - {number: 10, id: i10, why: test, hosts: [a1], step: isolations, parameters: {}}
    - {number: 11, id: i11, why: test, hosts: [], step: disabled_access, parameters: {connection: okta, user: sales, kind: role, id: r1}}
    - {number: 12, id: i12, why: test, hosts: [], step: deleted_access, parameters: {connection: okta, user: sales, kind: factor, id: f1}}
    - {number: 13, id: i13, why: test, hosts: [], step: provider_accounts, parameters: {connection: okta, user: sales}}
    - {number: 14, id: i14, why: test, hosts: [], step: sessions, parameters: {connection: okta, user: sales}}
    - {number: 15, id: i15, why: test, hosts: [a1], step: passwords, parameters: {user: root, only: password}}
    - {number: 16, id: i16, why: test, hosts: [a1], step: moves, parameters: {path: /tmp/d, sha256: *hash, to: /tmp/c, secrets: true}}

cases:
  evidence is kept first, and the host goes through the four stages one after another:
    fakes:
      keep_logs: &done {output: {}, after: 10s}
      keep_files: *done
      keep_programs: *done
      keep_secrets: *done
      keep_record: {output: {}, after: 30s}
      addresses: {output: {address: 203.0.113.5, blocked: true}, after: 10s}
      keys: *done
      accounts: {output: {user: sysmon, disabled: true}, after: 10s}
      traits: &taken {output: {path: /tmp/a, sha256: *hash, evidence: *hash}, after: 10s}
      units: *done
      isolations: {output: {isolated: true, ruleset_sha256: *hash}, after: 10s}
      lines: *done
      links: *taken
      files: *taken
      moves: *taken
      passwords: {output: {user: root, disabled: true}, after: 10s}
      processes: *done
      access_keys: *done
      disabled_access: *done
      deleted_access: *done
      provider_accounts: *done
      sessions: *done
      verify: {output: {closed: 9}}
      look: {output: {returns: 0}}
      examine: {output: {}}
    expect:
      run: succeeded
      order: [keep_logs, addresses, verify, examine]
      took: {at_least: 50s, at_most: 59s}
      asked: [{step: addresses, with: {ttl: 30d}}]

  every item is tried whatever fails before it, and the run then fails:
    fakes:
      keep_logs: &failed {error: io}
      keep_files: *failed
      keep_programs: *failed
      keep_secrets: *failed
      keep_record: *failed
      addresses: *failed
      keys: *failed
      accounts: *failed
      traits: *failed
      units: *failed
      isolations: *failed
      lines: *failed
      links: *failed
      files: *failed
      moves: *failed
      passwords: *failed
      processes: *failed
      access_keys: *failed
      disabled_access: *failed
      deleted_access: *failed
      provider_accounts: *failed
      sessions: *failed
      verify: {output: {open: 9}}
    expect: {run: failed, asked: [{step: processes}, {step: verify}]}

  without an access key, no connection is needed, and a host without a record is not asked for it:
    inputs: {items: [], hosts: [a1, b2], log_hosts: [b2]}
    fakes: {keep_logs: *done, keep_files: *done, keep_secrets: *done, verify: {output: {}}, examine: {output: {}}, look: {output: {returns: 0}}}
    expect: {run: succeeded, steps: {access_keys: skipped}, asked: [{step: keep_record, times: 0}]}
