# Every branch of linux-triage.
playbook: linux-triage
fleet: {a1: , b2: }
inputs: {hosts: [a1, b2]}
fakes:
  host: {output: {hostname: a, os: debian, kernel: "6.1", uptime_s: 60}}
  processes: {output: {processes: [{pid: 1, name: systemd, exe: /usr/lib/systemd/systemd}]}}
  find_temp_files: {output: {matches: []}}
  persistence: {output: {matches: [], visited: 9, errors: [{path: /usr/local/lib/systemd, code: not_found}]}}
  keep_persistence: {output: {files: []}}
  keep_logs: {output: {files: []}}

cases:
  a quiet fleet:
    expect:
      run: succeeded
      steps: {keep_persistence: skipped, keep_logs: succeeded}
      asked: [{action: file.collect, times: 2}]
      outputs: {verdict: nothing_striking, look_closer_at: [], strange_processes: [], incomplete: []}
      notified: [{to: "log:soc", severity: low}]

  what runs from a folder that all may write to is striking:
    fakes:
      processes: [{host: a1, output: {processes: [{pid: 42, exe: /dev/shm/x}, {pid: 43, exe: "/tmp/y"}, {pid: 44, exe: "/memfd:x"}]}}]
      find_temp_files: [{host: a1, output: {matches: [{path: /dev/shm/x}]}}]
      persistence: [{host: a1, output: {matches: [{path: /etc/cron.d/x}], visited: 9}}]
    expect:
      run: succeeded
      steps: {keep_persistence: {hosts: {a1: succeeded, b2: skipped}}}
      asked: [{step: keep_persistence, host: a1, with: {paths: [/etc/cron.d/x]}}]
      outputs:
        verdict: look_closer
        look_closer_at: [a1]
        strange_processes: [{host: a1, pid: 42, exe: /dev/shm/x}, {host: a1, pid: 43}, {host: a1, pid: 44}]
        dropped: [{host: a1, path: /dev/shm/x}]
        persistence: [{host: a1, path: /etc/cron.d/x}]

  without copies it only looks:
    inputs: {collect: false}
    expect:
      run: succeeded
      steps: {keep_persistence: skipped, keep_logs: skipped}
      asked: [{action: file.collect, times: 0}]

  copies that fail stop nothing, and are told:
    fakes:
      persistence: {output: {matches: [{path: /etc/cron.d/x}], visited: 9}}
      keep_persistence: {error: no_space}
      keep_logs: {error: no_space}
    expect: {run: succeeded, steps: {keep_persistence: failed, keep_logs: failed}, outputs: {verdict: incomplete, incomplete: [a1, b2]}}

  a log that is too large to be kept is named:
    fakes: {keep_logs: [{host: a1, output: {files: [], skipped: [{path: /var/log/syslog, code: over_limit}], truncated: true}}, {output: {files: []}}]}
    expect: {run: succeeded, outputs: {verdict: nothing_striking, incomplete: [], not_kept: [{host: a1, files: [/var/log/syslog]}]}}

  no step that fails goes untold:
    fakes: {host: {host: a1, error: broken}, find_temp_files: {host: b2, error: broken}}
    expect: {run: succeeded, outputs: {verdict: incomplete, incomplete: [a1, b2]}}

  folders that could not be read are no quiet ones:
    fakes:
      find_temp_files: {host: a1, output: {matches: [], errors: [{path: /tmp, code: io}]}}
      persistence: {host: b2, output: {matches: [], visited: 9, errors: [{path: /etc, code: denied}, {path: /home, code: outside_policy}]}}
    expect: {run: succeeded, outputs: {verdict: incomplete, incomplete: [a1, b2]}}

  hosts that do not answer make it incomplete:
    inputs: {webhook: soc-hook}
    fakes: {host: {error: broken}, processes: {error: broken}, find_temp_files: {error: broken}, persistence: {error: broken}, page: {error: broken}}
    expect:
      run: succeeded
      steps: {host: failed, processes: failed, find_temp_files: failed, persistence: failed, page: failed}
      outputs: {verdict: incomplete, incomplete: [a1, b2], systems: []}

  a list of processes that was cut short is not a whole one:
    fakes: {processes: {output: {processes: [], truncated: true}}}
    expect: {run: succeeded, outputs: {verdict: incomplete, incomplete: [a1, b2]}}
