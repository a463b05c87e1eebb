# First look at Linux hosts: what they are, what runs, what changed lately in places where attackers stay, and copies of logs and of
# such places. Changes nothing on any host.
playbook: linux-triage
version: 4
info: {attack: [T1053, T1098, T1543], category: triage, impact: 10, owner: soc, description: First look at Linux hosts with evidence}
inputs:
  hosts:   {type: list<host>, min: 1, max: 300, distinct: true}
  since:   {type: duration, default: 7d}                                   # what changed within this time is listed
  collect: {type: bool, default: true}                                     # copy logs and persistence into evidence
  logs:    {type: list<string>, min: 1, max: 64, default: ["auth.log*", "secure*", "syslog*", "messages*", "cron*", "audit/audit.log*", "wtmp*", "btmp*", "lastlog"]}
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
  find_temp_files:                          # what lies where everybody may write
    needs: [processes.done]
    targets: all
    do: file.find
    with: {roots: [/tmp, /var/tmp, /dev/shm], newer_than: "${inputs.since}", hash: true, size_max: 64MiB, max_matches: 1000, missing: allow}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  persistence:                              # what starts by itself, or lets somebody in
    needs: [processes.done]
    targets: all
    do: file.find
    with:
      roots: [/etc, /root, /home, /var/spool, /usr/lib/systemd, /usr/local/lib/systemd]
      globs: ["cron*/**", "crontab", "*.service", "*.timer", "authorized_keys*", ".bashrc", ".bash_profile", ".profile", ".zshrc", "profile.d/*", "ld.so.preload", "rc.local", "init.d/*", "sudoers", "sudoers.d/*", "passwd", "pam.d/*"]
      newer_than: "${inputs.since}"
      hash: true
      size_max: 4MiB
      max_matches: 1000
      missing: allow
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  keep_persistence:
    needs: [persistence.done]
    targets: all
    when: inputs.collect && steps.persistence.here.status == "succeeded" && size(steps.persistence.here.output.matches) > 0
    do: file.collect
    with: {paths: "${steps.persistence.here.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).take(1000, 250000)}", max_bytes: 64MiB, max_files: 1000}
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
    needs: [host.done, processes.done, find_temp_files.done, persistence.done, keep_persistence.done, keep_logs.done]
    decide:
      - else:
          not: >-
            ${((steps.host.items + steps.keep_persistence.items + steps.keep_logs.items).filter(i, !(i.status in ["succeeded", "skipped"]))
            + steps.processes.items.filter(i, i.status != "succeeded" || i.output.truncated || (has(i.output.unseen) && i.output.unseen > 0))
            + (steps.find_temp_files.items + steps.persistence.items).filter(i, i.status != "succeeded" || i.output.truncated
            || i.output.errors.exists(e, !(e.code in ["not_found", "gone", "not_regular", "too_large", "other_mount", "link_outside"])))
            + steps.persistence.ok.filter(i, i.output.visited == 0)).map(i, i.target.id).distinct()}
  verdict:                                  # what deserves a second look, not what is bad
    needs: [processes.done, coverage]
    decide:
      - when: >-                            # also a program that was never in any folder
          steps.processes.ok.exists(i, i.output.processes.exists(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)")))
        set:
          verdict: look_closer
          severity: high
          hosts: >-
            ${steps.processes.ok.filter(i, i.output.processes.exists(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)"))).map(i, i.target.id)}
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
  systems: "${steps.host.ok.map(i, {'host': i.target.id, 'os': i.output.os, 'kernel': i.output.kernel, 'uptime_s': i.output.uptime_s})}"
  strange_processes: >-
    ${steps.processes.ok.map(i, i.output.processes.filter(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)")).map(p, {'host': i.target.id, 'pid': p.pid, 'exe': p.exe})).flatten().take(10000, 150000)}
  strange_processes_total: >-
    ${size(steps.processes.ok.map(i, i.output.processes.filter(p, p.exe.matches("^/(tmp/|var/tmp/|dev/shm/|memfd:)"))).flatten())}
  dropped: "${steps.find_temp_files.ok.map(i, i.output.matches.map(m, {'host': i.target.id, 'path': m.path})).flatten().take(10000, 300000)}"
  dropped_total: "${size(steps.find_temp_files.ok.map(i, i.output.matches).flatten())}"
  persistence: "${steps.persistence.ok.map(i, i.output.matches.map(m, {'host': i.target.id, 'path': m.path})).flatten().take(10000, 300000)}"
  persistence_total: "${size(steps.persistence.ok.map(i, i.output.matches).flatten())}"
  not_kept: >-
    ${(steps.keep_persistence.ok + steps.keep_logs.ok).filter(i, i.output.truncated || size(i.output.skipped) > 0).map(i,
    {'host': i.target.id, 'files': i.output.skipped.map(s, s.path)})}
  incomplete: "${steps.coverage.output.not}"
  collected_in_part: >-
    ${(steps.persistence.ok.filter(i, inputs.collect && [i.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).distinct()]
    .exists(paths, size(paths.take(1000, 250000)) < size(paths)))
    + steps.keep_persistence.ok.filter(i, i.output.truncated)).map(i, i.target.id).distinct()}
