# Every branch of linux-triage.
playbook: linux-triage
fleet: {a1: , b2: }
inputs: {hosts: [a1, b2]}
fakes:
  check: {output: {findings: []}}
  host: {output: {hostname: a, os: debian, kernel: "6.1", uptime_s: 60}}
  processes: {output: {processes: [{pid: 1, name: systemd, exe: /usr/lib/systemd/systemd}]}}
  sockets: {output: {table: sockets, complete: true, rows: []}}
  logins: {output: {table: logins, complete: true, rows: []}}
  temp_files: {output: {table: files, rows: [], gaps: [{path: /dev/shm, code: not_found}]}}
  startup: {output: {table: startup, complete: true, rows: []}}
  package_changes: {output: {table: package_changes, complete: true, rows: []}}
  find_temp_files: {output: {matches: []}}
  persistence: {output: {matches: [], visited: 9, errors: [{path: /usr/local/lib/systemd, code: not_found}]}}
  keep_programs: {output: {files: []}}
  keep_persistence: {output: {files: []}}
  keep_dropped: {output: {files: []}}
  keep_changed: {output: {files: []}}
  keep_logs: {output: {files: []}}

cases:
  a quiet fleet:
    expect:
      run: succeeded
      steps: {find_temp_files: skipped, persistence: skipped, keep_persistence: skipped, keep_logs: succeeded}
      asked: [{action: file.collect, times: 2}]
      outputs: {verdict: nothing_striking, look_closer_at: [], strange_processes: [], incomplete: []}
      notified: [{to: "log:soc", severity: low}]

  the record of a host that has one is kept:
    fleet: {a1: &recording {facts: {recorder: {since_ms: 1}}}, b2: }
    fakes: {keep_record: {output: {skipped: [{path: "log:record", code: over_limit}]}}}
    expect:
      run: succeeded
      steps: {keep_record: {hosts: {a1: succeeded, b2: skipped}}}
      outputs: {verdict: nothing_striking, not_kept: [{host: a1, files: ["log:record"]}]}

  a record that cannot be kept makes the triage incomplete:
    fleet: {a1: *recording, b2: *recording}
    fakes: {keep_record: {error: no_space}}
    expect: {run: succeeded, outputs: {verdict: incomplete, incomplete: [a1, b2]}}

  what runs from a folder that all may write to is striking:
    fakes:
      processes: [{host: a1, output: {processes: [{pid: 42, start_ticks: 7, exe: /dev/shm/x}, {pid: 43, exe: "/tmp/y"}, {pid: 44, exe: "/memfd:x"}]}}]
      temp_files: [{host: a1, output: {rows: [{path: /dev/shm/x, secret: false}, {path: /tmp/a.key, secret: true}]}}]
      startup:
        - host: a1
          output:
            rows:
              - {path: /etc/cron.d/x, sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
              - {path: /etc/systemd/system/y.service, target: /opt/y, real_path: /opt/y, sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
              - {path: /etc/shadow}
      package_changes: [{host: a1, output: {rows: [{path: /usr/bin/ps, package_name: procps}]}}]
    expect:
      run: succeeded
      steps: {keep_persistence: {hosts: {a1: succeeded, b2: skipped}}}
      asked:
        - {step: keep_programs, host: a1, with: {processes: [{pid: 42, start_ticks: 7}, {pid: 43}, {pid: 44}]}}
        - {step: keep_persistence, host: a1, with: {paths: [/etc/cron.d/x, /opt/y]}}
        - {step: keep_dropped, host: a1, with: {paths: [/dev/shm/x]}}
        - {step: keep_changed, host: a1, with: {paths: [/usr/bin/ps]}}
      outputs:
        verdict: look_closer
        look_closer_at: [a1]
        strange_processes: [{host: a1, pid: 42, exe: /dev/shm/x}, {host: a1, pid: 43}, {host: a1, pid: 44}]
        dropped: [{host: a1, path: /dev/shm/x}, {host: a1, path: /tmp/a.key}]
        persistence: [{host: a1, path: /etc/cron.d/x}, {path: /etc/systemd/system/y.service}, {path: /etc/shadow}]
        changed_programs: [{host: a1, path: /usr/bin/ps, package: procps}]
        not_kept: [{host: a1, files: [/etc/shadow]}, {host: a1, files: [/tmp/a.key]}]
        without_tables: []

  hosts without tables are searched by file names:
    fakes:
      sockets: {error: unsupported}
      logins: {error: unsupported}
      temp_files: {error: unsupported}
      startup: {error: unsupported}
      package_changes: {error: unsupported}
      find_temp_files: [{host: a1, output: {matches: [{path: /dev/shm/x}]}}]
      persistence: [{host: a1, output: {matches: [{path: /etc/cron.d/x}], visited: 9}}]
    expect:
      run: succeeded
      asked: [{step: keep_persistence, host: a1, with: {paths: [/etc/cron.d/x]}}]
      outputs:
        verdict: incomplete
        dropped: [{host: a1, path: /dev/shm/x}]
        persistence: [{host: a1, path: /etc/cron.d/x}]
        without_tables: [a1, b2]
        collected_in_part: [a1]

  without copies it only looks:
    inputs: {collect: false}
    expect:
      run: succeeded
      steps: {keep_persistence: skipped, keep_logs: skipped}
      asked: [{action: file.collect, times: 0}]

  copies that fail stop nothing, and are told:
    fakes:
      processes: {output: {processes: [{pid: 42, exe: /dev/shm/x}]}}
      temp_files: {output: {rows: [{path: /dev/shm/x, secret: false}]}}
      startup: {output: {rows: [{path: /etc/cron.d/x, sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}]}}
      package_changes: {output: {rows: [{path: /usr/bin/ps, package_name: procps}]}}
      keep_programs: {error: no_space}
      keep_dropped: {error: no_space}
      keep_changed: {error: no_space}
      keep_logs: {output: {files: []}}
    expect: {run: succeeded, steps: {keep_programs: failed, keep_dropped: failed, keep_changed: failed}, outputs: {incomplete: [a1, b2]}}

  copies of logs and of persistence that fail make it incomplete:
    fakes:
      startup: {output: {rows: [{path: /etc/cron.d/x, sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}]}}
      keep_persistence: {error: no_space}
      keep_logs: {error: no_space}
    expect: {run: succeeded, steps: {keep_persistence: failed, keep_logs: failed}, outputs: {verdict: incomplete, incomplete: [a1, b2]}}

  a log that is too large to be kept is named:
    fakes: {keep_logs: [{host: a1, output: {files: [], skipped: [{path: /var/log/syslog, code: over_limit}], truncated: true}}, {output: {files: []}}]}
    expect: {run: succeeded, outputs: {verdict: nothing_striking, incomplete: [], not_kept: [{host: a1, files: [/var/log/syslog]}]}}

  no step that fails goes untold:
    fakes: {host: {host: a1, error: broken}, temp_files: {host: b2, error: broken}, find_temp_files: {host: b2, error: broken}}
    expect: {run: succeeded, outputs: {verdict: incomplete, incomplete: [a1, b2]}}

  gaps of a table make it incomplete:
    fakes:
      temp_files: {host: a1, output: {rows: [], gaps: [{path: /tmp, code: io}]}}
      startup: {host: b2, output: {rows: [], gaps: [{path: /home, code: outside_policy}]}}
    expect: {run: succeeded, outputs: {verdict: incomplete, incomplete: [a1, b2]}}

  folders that could not be read are no quiet ones:
    fakes:
      temp_files: {error: denied}
      startup: {error: denied}
      find_temp_files: {host: a1, output: {matches: [], errors: [{path: /tmp, code: io}]}}
      persistence: {host: b2, output: {matches: [], visited: 9, errors: [{path: /etc, code: denied}, {path: /home, code: outside_policy}]}}
    expect: {run: succeeded, outputs: {verdict: incomplete, incomplete: [a1, b2]}}

  hosts that do not answer make it incomplete:
    inputs: {webhook: soc-hook}
    fakes: {host: {error: broken}, processes: {error: broken}, temp_files: {error: broken}, startup: {error: broken}, find_temp_files: {error: broken}, persistence: {error: broken}, page: {error: broken}}
    expect:
      run: succeeded
      steps: {host: failed, processes: failed, find_temp_files: failed, persistence: failed, page: failed}
      outputs: {verdict: incomplete, incomplete: [a1, b2], systems: []}

  a list of processes that was cut short is not a whole one:
    fakes: {processes: {output: {processes: [], truncated: true}}}
    expect: {run: succeeded, outputs: {verdict: incomplete, incomplete: [a1, b2]}}

  a gap counts:
    fakes: &gap {temp_files: {output: {table: files, rows: [], gaps: [{path: /tmp/share, code: other_mount}]}}}
    expect: {run: succeeded, outputs: {verdict: incomplete}}

  a gap that the person accepts does not count:
    inputs: {accept_gaps: [other_mount]}
    fakes: *gap
    expect: {run: succeeded, outputs: {verdict: nothing_striking}}

  a missing history of logins and an unread table are gaps:
    fakes:
      logins: {host: a1, output: {table: logins, rows: [], gaps: [{path: /var/log/wtmp, code: not_found}]}}
      package_changes: {host: b2, error: broken}
    expect: {run: succeeded, outputs: {verdict: incomplete, incomplete: [a1, b2]}}

  a finding of high severity is striking:
    fakes:
      check:
        - {host: a1, output: {findings: [{severity: high, check: second-root, table: accounts}]}}
        - {host: b2, output: {findings: [{severity: low, check: key-of-root, table: ssh_keys}]}}
    expect:
      run: succeeded
      outputs: {verdict: look_closer, look_closer_at: [a1], findings: [{host: a1, check: second-root}, {host: b2, check: key-of-root}]}

  hosts that were not checked are not quiet:
    fakes: {check: {error: unsupported}}
    expect: {run: succeeded, steps: {check: failed}, outputs: {verdict: incomplete, incomplete: [a1, b2]}}
