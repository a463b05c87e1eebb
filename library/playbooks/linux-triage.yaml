# A first look at Linux hosts: what runs, and what changed lately in the places where attackers stay. Copies the logs and
# the files that it names into evidence. It changes nothing on any host.
playbook: linux-triage
version: 9
info: {attack: [T1053, T1098, T1543], category: triage, impact: 10, owner: soc, description: First look at Linux hosts with evidence}
inputs:
  hosts: {type: list<host>, min: 1, max: 300, distinct: true}
  since: {type: duration, default: 7d}   # what changed within this time is listed
  collect: {type: bool, default: true}
  logs:
    {type: list<string>, min: 1, max: 64,
    default: ["auth.log*", "secure*", "syslog*", "messages*", "cron*", "audit/audit.log*", "wtmp*", "btmp*", "lastlog", "journal/*/*"]}
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
limits: {timeout: 8h}
targets:
  all: {hosts: "${inputs.hosts}"}
let:
  # What is copied from one host. A secret file has no hash, and is not copied.
  programs_here: coalesce(steps.processes.here.output.processes, []).filter(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)"))
  persistence_here: >-
    (coalesce(steps.startup.here.output.rows, []).map(r, has(r.sha256), coalesce(r.real_path, r))
    + coalesce(steps.persistence.here.output.matches, [])).paths()
  dropped_here: coalesce(steps.temp_files.here.output.rows, []).filter(r, !coalesce(r.secret, true)).paths()
  changed_here: coalesce(steps.package_changes.here.output.rows, []).paths()
  # What was found on all hosts.
  strange: steps.processes.all.processes.filter(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)"))
  look_closer_at: (strange + steps.check.all.findings.filter(f, f.severity == "high")).hosts()
  dropped: steps.temp_files.all.rows + steps.find_temp_files.all.matches
  persistence: steps.startup.all.rows + steps.persistence.all.matches
  changed: steps.package_changes.all.rows
  # What is missing. Where a table failed, a search for files takes its place.
  missed: >-
    [steps.processes, steps.check, steps.sockets, steps.logins, steps.package_changes, steps.persistence].missed(inputs.accept_gaps)
    + steps.startup.missed(inputs.accept_gaps).except(steps.persistence.ok.hosts())
  missed_temp_files: >-
    steps.temp_files.missed(inputs.accept_gaps).except(steps.find_temp_files.ok.hosts())
    + steps.find_temp_files.missed(inputs.accept_gaps + ["nothing_read"])
  unanswered: >-
    (steps.host.gaps + steps.keep_logs.gaps + steps.keep_programs.gaps + steps.keep_persistence.gaps + steps.keep_dropped.gaps
    + steps.keep_changed.gaps + steps.keep_record.gaps).filter(g, g.code == "no_answer")
  incomplete: (missed + missed_temp_files + unanswered).hosts()
  copies: steps.keep_programs.ok + steps.keep_persistence.ok + steps.keep_dropped.ok + steps.keep_changed.ok
  not_copied: >-
    (copies + steps.keep_logs.ok + steps.keep_record.ok).map(i, i.output.truncated || size(i.output.skipped) > 0,
    {"host": i.target.id, "files": i.output.skipped.map(s, s.path)})
  secret_files: >-
    [steps.startup.all.rows.filter(r, !has(r.sha256) && !has(r.target)), steps.temp_files.all.rows.filter(r, coalesce(r.secret, true))]
    .map(rows, rows.groupBy(r, r.host).map(h, {"host": h.key, "files": h.items.map(r, has(r.path), r.path).take(20, 500)})).flatten()
  too_many_paths: >-
    [persistence.filter(r, has(r.sha256)), steps.temp_files.all.rows, changed].map(rows, rows.groupBy(r, r.host)
    .map(h, h.items.paths().take(1000, 250000) != h.items.paths(), h.key)).flatten()
  summary: "linux-triage ${run.id}: ${steps.verdict.output.verdict} on ${size(look_closer_at)} of ${size(inputs.hosts)} host(s)"
defaults:
  on_hosts: {strategy: {max_parallel: 100, fail_when: failed + unknown == total}, timeout: {queue: 10m, attempt: 15m}, on_failure: continue}
steps:
  host: {targets: all, do: host.info, timeout: {attempt: 1m}}
  processes:                  # first, because they are gone soonest
    targets: all
    do: process.list
    with: {exe: "/**", with_hash: true}
    timeout: &quick {attempt: 5m}
  check:                      # all checks but those of `files`, which search the disks
    needs: [processes.done]
    targets: all
    do: host.check
    with: {tables: [accounts, kernel, mounts, network, package_changes, processes, sockets, ssh_keys, startup], inventory: false}
  sockets:
    <<: &query {needs: [processes.done], targets: all, do: host.query}
    with: {table: sockets}
    timeout: *quick
  logins:
    <<: *query
    with: {table: logins, changed_since: "${inputs.since}", equals: {kind: [current, login, boot]}}
    timeout: *quick
  temp_files:
    <<: *query
    with: {table: files, paths: &temp [/tmp, /var/tmp, /dev/shm], changed_since: "${inputs.since}", include: [hash],
      equals: {type: [regular]}, missing: allow}
  startup:                    # one row for each file that starts something, or lets somebody in
    <<: *query
    with: {table: startup, changed_since: "${inputs.since}", equals: {entry: [1]}}
  package_changes:
    <<: *query
    with: {table: package_changes, changed_since: "${inputs.since}", equals: {changes: [content], config: [false]}}
  find_temp_files:            # for agents that have no tables, or whose policy forbids them
    needs: [temp_files.done]
    targets: all
    when: steps.temp_files.here.status != "succeeded"
    do: file.find
    with: &recent {roots: *temp, newer_than: "${inputs.since}", hash: true, max_matches: 1000, missing: allow}
  persistence:                # the same for `startup`, in the most common places
    needs: [startup.done]
    targets: all
    when: steps.startup.here.status != "succeeded"
    do: file.find
    with:
      <<: *recent
      roots: [/etc, /root, /home, /var/spool, /usr/lib/systemd, /usr/local/lib/systemd]
      globs: ["cron*/**", "crontab", "*.service", "*.timer", "authorized_keys*", ".bashrc", ".bash_profile", ".profile", ".zshrc",
        "profile.d/*", "ld.so.preload", "rc.local", "**/init.d/*", "sudoers", "sudoers.d/*", "passwd", "pam.d/*"]
  keep_programs:              # copied from the processes, because many have deleted their file
    <<: &keep {targets: all, do: file.collect, strategy: {max_parallel: 50}}
    needs: [processes.done]
    when: inputs.collect && size(programs_here) > 0
    with: {processes: "${programs_here.take(100)}", max_bytes: 256MiB, missing: allow}
  keep_persistence:
    <<: *keep
    needs: [startup.done, persistence.done]
    when: inputs.collect && size(persistence_here) > 0
    with: {paths: "${persistence_here.take(1000, 250000)}", max_bytes: 64MiB, missing: allow}
  keep_dropped:
    <<: *keep
    needs: [temp_files.done]
    when: inputs.collect && size(dropped_here) > 0
    with: {paths: "${dropped_here.take(1000, 250000)}", max_bytes: 64MiB, missing: allow}
  keep_changed:
    <<: *keep
    needs: [package_changes.done]
    when: inputs.collect && size(changed_here) > 0
    with: {paths: "${changed_here.take(1000, 250000)}", max_bytes: 64MiB, missing: allow}
  keep_logs:
    <<: *keep
    needs: [processes.done]
    when: inputs.collect
    with: {roots: [/var/log], globs: "${inputs.logs}", max_bytes: 256MiB, max_files: 200}
    strategy: {max_parallel: 20}
    timeout: {attempt: 30m}
  keep_record:
    needs: [processes.done]
    targets: all
    when: inputs.collect && coalesce(target.facts.recorder.since_ms) != null
    do: host.collect
    with: {logs: [record], max_bytes: 300MiB}
    strategy: {max_parallel: 20}
    timeout: {attempt: 30m}
  verdict:                    # says what deserves a second look, not what is bad
    needs: [host.done, check.done, sockets.done, logins.done, find_temp_files.done,
      keep_programs.done, keep_persistence.done, keep_dropped.done, keep_changed.done, keep_logs.done, keep_record.done]
    decide:
      - {when: size(look_closer_at) > 0, set: {verdict: look_closer, severity: high}}
      - {when: size(incomplete) > 0, set: {verdict: incomplete, severity: medium}}
      - else: {verdict: nothing_striking, severity: low}
  log_summary:
    needs: [verdict]
    notify: &message {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${summary}"}
  page:
    needs: [log_summary]
    when: inputs.webhook != ""
    notify: {<<: *message, to: ["webhook:${inputs.webhook}"]}
    on_failure: continue
outputs:
  verdict: ${steps.verdict.output.verdict}
  look_closer_at: ${look_closer_at}
  findings: ${steps.check.all.findings.pick(["host", "severity", "check", "place"]).take(1000, 30000)}
  systems: '${steps.host.ok.map(i, {"host": i.target.id, "os": i.output.os, "kernel": i.output.kernel, "uptime_s": i.output.uptime_s})}'
  strange_processes: ${strange.pick(["host", "pid", "exe"]).take(10000, 150000)}
  strange_processes_total: ${size(strange)}
  dropped: ${dropped.filter(r, has(r.path)).pick(["host", "path"]).take(10000, 300000)}
  dropped_total: ${size(dropped)}
  persistence: ${persistence.filter(r, has(r.path)).pick(["host", "path"]).take(10000, 300000)}
  persistence_total: ${size(persistence)}
  changed_programs: '${changed.map(r, has(r.path), {"host": r.host, "path": r.path, "package": coalesce(r.package_name, "")}).take(1000, 50000)}'
  changed_programs_total: ${size(changed)}
  not_kept: ${not_copied + secret_files.filter(left, inputs.collect && size(left.files) > 0)}
  incomplete: ${incomplete}
  without_tables: >-
    ${(steps.sockets.gaps + steps.logins.gaps + steps.temp_files.gaps + steps.startup.gaps + steps.package_changes.gaps)
    .filter(g, g.code == "no_answer").hosts()}
  collected_in_part: "${inputs.collect ? (too_many_paths + copies.filter(i, i.output.truncated) + steps.find_temp_files.all.matches).hosts() : []}"
