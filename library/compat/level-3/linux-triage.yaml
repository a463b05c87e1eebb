# First look at Linux hosts: what they are, what runs, what changed lately in places where attackers stay, and copies of logs and of
# the files that it names. Changes nothing on any host.
playbook: linux-triage
version: 7
info: {attack: [T1053, T1098, T1543], category: triage, impact: 10, owner: soc, description: First look at Linux hosts with evidence}
inputs:
  hosts:   {type: list<host>, min: 1, max: 300, distinct: true}
  since:   {type: duration, default: 7d}                                   # what changed within this time is listed
  collect: {type: bool, default: true}                                     # copy logs and the files that it names into evidence
  logs:    {type: list<string>, min: 1, max: 64, default: ["auth.log*", "secure*", "syslog*", "messages*", "cron*", "audit/audit.log*", "wtmp*", "btmp*", "lastlog"]}
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps that you accept, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}         # a named connection that is told too; empty: only the log
limits: {timeout: 8h}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  host:
    targets: all
    do: host.info
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 1m}
    on_failure: continue
  processes:                                # first what is gone soonest
    targets: all
    do: process.list
    with: {exe: "/**", with_hash: true}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 5m}
    on_failure: continue
  check:                                    # all but the checks of `files`, which walk the disks
    needs: [processes.done]
    targets: all
    do: host.check
    with: {tables: [accounts, kernel, mounts, network, package_changes, processes, sockets, ssh_keys, startup], inventory: false}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  sockets:                                  # for `cordon results`, as are the logins
    needs: [processes.done]
    targets: all
    do: host.query
    with: {table: sockets}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 5m}
    on_failure: continue
  logins:
    needs: [processes.done]
    targets: all
    do: host.query
    with: {table: logins, changed_since: "${inputs.since}", equals: {kind: [current, login, boot]}}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 5m}
    on_failure: continue
  temp_files:                               # what lies where everybody may write
    needs: [processes.done]
    targets: all
    do: host.query
    with: {table: files, paths: [/tmp, /var/tmp, /dev/shm], changed_since: "${inputs.since}", include: [hash], equals: {type: [regular]}, missing: allow}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  startup:                                  # what starts by itself, or lets somebody in: one row for each file
    needs: [processes.done]
    targets: all
    do: host.query
    with: {table: startup, changed_since: "${inputs.since}", equals: {entry: [1]}}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  package_changes:
    needs: [processes.done]
    targets: all
    do: host.query
    with: {table: package_changes, changed_since: "${inputs.since}", equals: {changes: [content], config: [false]}}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  find_temp_files:                          # where the agent is too old for tables, or its policy forbids them
    needs: [temp_files.done]
    targets: all
    when: steps.temp_files.here.status != "succeeded"
    do: file.find
    with: {roots: [/tmp, /var/tmp, /dev/shm], newer_than: "${inputs.since}", hash: true, max_matches: 1000, missing: allow}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  persistence:                              # the same for `startup`, in the most common places
    needs: [startup.done]
    targets: all
    when: steps.startup.here.status != "succeeded"
    do: file.find
    with:
      roots: [/etc, /root, /home, /var/spool, /usr/lib/systemd, /usr/local/lib/systemd]
      globs: ["cron*/**", "crontab", "*.service", "*.timer", "authorized_keys*", ".bashrc", ".bash_profile", ".profile", ".zshrc", "profile.d/*", "ld.so.preload", "rc.local", "init.d/*", "sudoers", "sudoers.d/*", "passwd", "pam.d/*"]
      newer_than: "${inputs.since}"
      hash: true
      max_matches: 1000
      missing: allow
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  keep_programs:                            # from the processes: many have deleted their file
    needs: [processes.done]
    targets: all
    when: >-
      inputs.collect && steps.processes.here.status == "succeeded" && steps.processes.here.output.processes.exists(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)"))
    do: file.collect
    with:
      processes: >-
        ${steps.processes.here.output.processes.filter(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)")).map(p, {'pid': p.pid, 'start_ticks': p.start_ticks}).take(100, 10000)}
      max_bytes: 256MiB
      missing: allow
    strategy: {max_parallel: 50, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  keep_persistence:                         # a secret file has no hash, and is not copied
    needs: [startup.done, persistence.done]
    targets: all
    when: >-
      inputs.collect && (steps.startup.here.status == "succeeded" ? steps.startup.here.output.rows.exists(r, has(r.sha256))
      : steps.persistence.here.status == "succeeded" && size(steps.persistence.here.output.matches) > 0)
    do: file.collect
    with:
      paths: >-
        ${(steps.startup.here.status == "succeeded"
        ? steps.startup.here.output.rows.filter(r, has(r.sha256)).map(r, has(r.path), has(r.real_path) ? r.real_path : has(r.path_base64) ? {'path': r.path, 'path_base64': r.path_base64} : r.path)
        : steps.persistence.here.status != "succeeded" ? []
        : steps.persistence.here.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path)).take(1000, 250000)}
      max_bytes: 64MiB
      missing: allow
    strategy: {max_parallel: 50, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  keep_dropped:
    needs: [temp_files.done]
    targets: all
    when: inputs.collect && steps.temp_files.here.status == "succeeded" && steps.temp_files.here.output.rows.exists(r, has(r.secret) && !r.secret)
    do: file.collect
    with:
      paths: >-
        ${steps.temp_files.here.output.rows.filter(r, has(r.secret) && !r.secret).map(r, has(r.path), has(r.path_base64) ? {'path': r.path, 'path_base64': r.path_base64} : r.path).take(1000, 250000)}
      max_bytes: 64MiB
      missing: allow
    strategy: {max_parallel: 50, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  keep_changed:
    needs: [package_changes.done]
    targets: all
    when: inputs.collect && steps.package_changes.here.status == "succeeded" && size(steps.package_changes.here.output.rows) > 0
    do: file.collect
    with:
      paths: >-
        ${steps.package_changes.here.output.rows.map(r, has(r.path), has(r.path_base64) ? {'path': r.path, 'path_base64': r.path_base64} : r.path).take(1000, 250000)}
      max_bytes: 64MiB
      missing: allow
    strategy: {max_parallel: 50, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  keep_logs:
    needs: [processes.done]
    targets: all
    when: inputs.collect
    do: file.collect
    with: {roots: [/var/log], globs: "${inputs.logs}", max_bytes: 256MiB, max_files: 200}
    strategy: {max_parallel: 20, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 30m}
    on_failure: continue
  coverage:                                 # hosts that a step failed on, or of which a part was not looked at
    needs: [host.done, processes.done, temp_files.done, startup.done, find_temp_files.done, persistence.done,
            check.done, sockets.done, logins.done, package_changes.done,
            keep_programs.done, keep_persistence.done, keep_dropped.done, keep_changed.done, keep_logs.done]
    decide:
      - else:
          not: >-
            ${((steps.host.items + steps.find_temp_files.items + steps.persistence.items + steps.keep_logs.items
            + steps.keep_programs.items + steps.keep_persistence.items + steps.keep_dropped.items + steps.keep_changed.items).filter(i, !(i.status in ["succeeded", "skipped"]))
            + steps.processes.items.filter(i, i.status != "succeeded")
            + (steps.processes.ok + steps.temp_files.ok + steps.startup.ok + steps.find_temp_files.ok + steps.persistence.ok
            + steps.check.items + steps.sockets.items + steps.logins.items + steps.package_changes.items)
            .filter(i, !i.coverage.gaps.all(g, g.code in inputs.accept_gaps))
            + steps.persistence.ok.filter(i, i.output.visited == 0)).map(i, i.target.id).distinct()}
  verdict:                                  # what deserves a second look, not what is bad
    needs: [processes.done, check.done, coverage]
    decide:
      - when: >-                            # also a program that was never in any folder
          steps.processes.ok.exists(i, i.output.processes.exists(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)")))
          || steps.check.ok.exists(i, i.output.findings.exists(f, f.severity == "high"))
        set:
          verdict: look_closer
          severity: high
          hosts: >-
            ${(steps.processes.ok.filter(i, i.output.processes.exists(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)"))).map(i, i.target.id)
            + steps.check.ok.filter(i, i.output.findings.exists(f, f.severity == "high")).map(i, i.target.id)).distinct()}
      - when: size(steps.coverage.output.not) > 0
        set: {verdict: incomplete, severity: medium, hosts: []}
      - else: {verdict: nothing_striking, severity: low, hosts: []}
  summary:
    needs: [verdict]
    decide:
      - else: {text: "linux-triage ${run.id}: ${steps.verdict.output.verdict} on ${size(steps.verdict.output.hosts)} of ${size(inputs.hosts)} host(s)"}
  log_summary: {needs: [summary, verdict], notify: {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}}
  page: {needs: [summary, verdict], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}, on_failure: continue}
outputs:
  verdict: "${steps.verdict.output.verdict}"
  look_closer_at: "${steps.verdict.output.hosts}"
  findings: >-
    ${steps.check.ok.map(i, i.output.findings.map(f, {'host': i.target.id, 'severity': f.severity, 'check': f.check, 'place': f.place})).flatten().take(1000, 30000)}
  systems: "${steps.host.ok.map(i, {'host': i.target.id, 'os': i.output.os, 'kernel': i.output.kernel, 'uptime_s': i.output.uptime_s})}"
  strange_processes: >-
    ${steps.processes.ok.map(i, i.output.processes.filter(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)")).map(p, {'host': i.target.id, 'pid': p.pid, 'exe': p.exe})).flatten().take(10000, 150000)}
  strange_processes_total: >-
    ${size(steps.processes.ok.map(i, i.output.processes.filter(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)"))).flatten())}
  dropped: >-
    ${(steps.temp_files.ok.map(i, i.output.rows.map(r, has(r.path), {'host': i.target.id, 'path': r.path}))
    + steps.find_temp_files.ok.map(i, i.output.matches.map(m, {'host': i.target.id, 'path': m.path}))).flatten().take(10000, 300000)}
  dropped_total: "${size(steps.temp_files.ok.map(i, i.output.rows).flatten()) + size(steps.find_temp_files.ok.map(i, i.output.matches).flatten())}"
  persistence: >-
    ${(steps.startup.ok.map(i, i.output.rows.map(r, has(r.path), {'host': i.target.id, 'path': r.path}))
    + steps.persistence.ok.map(i, i.output.matches.map(m, {'host': i.target.id, 'path': m.path}))).flatten().take(10000, 300000)}
  persistence_total: "${size(steps.startup.ok.map(i, i.output.rows).flatten()) + size(steps.persistence.ok.map(i, i.output.matches).flatten())}"
  changed_programs: >-
    ${steps.package_changes.ok.map(i, i.output.rows.map(r, has(r.path), {'host': i.target.id, 'path': r.path, 'package': has(r.package_name) ? r.package_name : ""})).flatten().take(1000, 50000)}
  changed_programs_total: "${size(steps.package_changes.ok.map(i, i.output.rows).flatten())}"
  not_kept: >-
    ${(steps.keep_programs.ok + steps.keep_persistence.ok + steps.keep_dropped.ok + steps.keep_changed.ok + steps.keep_logs.ok)
    .filter(i, i.output.truncated || size(i.output.skipped) > 0).map(i, {'host': i.target.id, 'files': i.output.skipped.map(s, s.path)})
    + (steps.startup.ok.map(i, {'host': i.target.id, 'files': i.output.rows.filter(r, !has(r.sha256) && !has(r.target)).map(r, has(r.path), r.path).take(20, 500)})
    + steps.temp_files.ok.map(i, {'host': i.target.id, 'files': i.output.rows.filter(r, !has(r.secret) || r.secret).map(r, has(r.path), r.path).take(20, 500)}))
    .filter(left, inputs.collect && size(left.files) > 0)}
  incomplete: "${steps.coverage.output.not}"
  without_tables: >-
    ${(steps.sockets.items + steps.logins.items + steps.temp_files.items + steps.startup.items + steps.package_changes.items)
    .filter(i, i.status != "succeeded").map(i, i.target.id).distinct()}
  collected_in_part: >-
    ${((steps.persistence.ok.map(i, {'host': i.target.id, 'paths': i.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path)})
    + steps.startup.ok.map(i, {'host': i.target.id, 'paths': i.output.rows.filter(r, has(r.sha256)).map(r, has(r.path), has(r.real_path) ? r.real_path : has(r.path_base64) ? {'path': r.path, 'path_base64': r.path_base64} : r.path)})
    + (steps.temp_files.ok + steps.package_changes.ok).map(i, {'host': i.target.id, 'paths': i.output.rows.map(r, has(r.path), has(r.path_base64) ? {'path': r.path, 'path_base64': r.path_base64} : r.path)}))
    .filter(found, inputs.collect && size(found.paths.take(1000, 250000)) < size(found.paths)).map(found, found.host)
    + (steps.keep_programs.ok + steps.keep_persistence.ok + steps.keep_dropped.ok + steps.keep_changed.ok).filter(i, i.output.truncated).map(i, i.target.id)
    + steps.find_temp_files.ok.filter(i, inputs.collect && size(i.output.matches) > 0).map(i, i.target.id)).distinct()}
