# Finds a process by its program, name or hash. Keeps the program as evidence, ends the process when people agree, and
# looks a minute later whether it came back. If asked to, it isolates the hosts where it did; `un-isolate` releases them.
playbook: suspicious-process
version: 6
info: {attack: [T1059, T1543], category: execution, impact: 60, owner: soc, description: Find a process and keep its executable and end it}
inputs:
  hosts: {type: list<host>, min: 1, max: 10000, distinct: true}
  exe: {type: string, min: 1, max: 1024}   # a pattern for the program's path, such as /tmp/**
  name: {type: string, default: "*", min: 1, max: 64}   # a pattern for the process's name
  sha256: {type: list<sha256>, default: [], max: 1000, distinct: true}   # only programs with one of these; none: any
  kill: {type: bool, default: true}
  kill_unkept: {type: bool, default: false}   # also end processes whose program could not be kept
  isolate: {type: bool, default: false}
  ttl: {type: duration, default: 4h}
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
limits: {timeout: 8h}
targets:
  all: {hosts: "${inputs.hosts}"}
  found: {within: all, hosts: "${suspects}"}
let:
  any_hash: size(inputs.sha256) == 0
  suspects: steps.list_processes.all.processes.filter(p, any_hash || coalesce(p.exe_sha256) in inputs.sha256)
  suspects_here: steps.list_processes.here.output.processes.filter(p, any_hash || coalesce(p.exe_sha256) in inputs.sha256)
  kept_here: coalesce(steps.evidence.here.output.files, []).map(f, f.sha256)
  to_kill: suspects_here.filter(p, inputs.kill_unkept || coalesce(p.exe_sha256) in kept_here).take(256)
  back_here: coalesce(steps.recheck.here.output.processes, []).exists(p, any_hash || coalesce(p.exe_sha256) in inputs.sha256)
  # A program that could not be hashed may be one of those that are sought.
  missed: steps.list_processes.missed(inputs.accept_gaps) + steps.list_processes.all.processes.filter(p, !any_hash && !has(p.exe_sha256))
  missed_later: steps.recheck.missed(inputs.accept_gaps) + steps.recheck.all.processes.filter(p, !any_hash && !has(p.exe_sha256))
  skipped_programs: >-
    steps.evidence.items.map(i, size(coalesce(i.output.skipped, [])) > 0,
    {"host": i.target.id, "programs": coalesce(i.output.skipped, []).map(s, s.path)})
  not_copied: steps.evidence.items.filter(i, !has(i.output.skipped)).hosts()
  uncopied_programs: >-
    suspects.groupBy(p, p.host).map(h, h.key in not_copied,
    {"host": h.key, "programs": h.items.map(p, p.exe).distinct().take(256, 50000)})
  not_kept: >-                # with very many hosts, only the hosts are named
    skipped_programs + (size(not_copied) * size(steps.list_processes.ok) > 2000000
    ? not_copied.map(h, {"host": h, "programs": []}) : uncopied_programs)
  summary: >-
    suspicious-process ${run.id}: ${steps.verdict.output.verdict} on ${size(suspects.hosts())} of ${size(inputs.hosts)} host(s),
    ended on ${size(steps.kill.ok)}, program not kept on ${size((skipped_programs + not_copied).hosts())}, isolated ${size(steps.isolate.ok)}
defaults:
  on_hosts: {strategy: {fail_when: failed + unknown == total}, timeout: {queue: 5m, attempt: 2m}, on_failure: continue}
steps:
  list_processes:
    targets: all
    do: process.list
    with: &pattern {exe: "${inputs.exe}", name: "${inputs.name}", with_hash: true}
    strategy: {max_parallel: 500}
  verdict:
    needs: [list_processes.done]
    decide:
      - {when: size(suspects) > 0, set: {verdict: found, severity: high}}
      - {when: size(missed) > 0, set: {verdict: incomplete, severity: medium}}
      - else: {verdict: not_found, severity: low}
  evidence:                   # copied from the processes before they end, because many have deleted their file
    needs: [verdict]
    targets: found
    do: file.collect
    with: {processes: "${suspects_here.take(1000)}", max_bytes: 256MiB, max_files: 50, missing: allow}
    timeout: {attempt: 10m}
  kill:
    needs: [evidence.done]
    targets: found
    when: inputs.kill && size(to_kill) > 0
    do: process.kill
    with: {processes: "${to_kill}", signal: KILL, with_children: true}
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, not: requester}}
    timeout: {attempt: 1m}
  recheck:
    needs: [kill.done]
    targets: found
    when: steps.kill.here.status in ["succeeded", "unknown"]
    delay: 1m
    do: process.list
    with: *pattern
  isolate:
    needs: [recheck.done]
    targets: found
    when: inputs.isolate && back_here
    do: host.isolate
    with: {allow: [coordinator], ttl: "${inputs.ttl}"}
    gate:
      when: coalesce(target.labels.criticality, "").lowerAscii() == "critical"
      approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, not: requester}
    retry: {max: 3, initial: 2s, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    timeout: {queue: 10m, attempt: 90s, total: 15m}
  check:                      # finds what lets the intruder come back
    needs: [verdict]
    targets: found
    do: host.check
    with: {tables: [accounts, ssh_keys, startup], inventory: false}
    strategy: {max_parallel: 100}
    timeout: {queue: 10m, attempt: 15m}
  log_summary:
    needs: [verdict, isolate.done]
    notify: &message {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${summary}"}
  page:
    needs: [log_summary]
    when: inputs.webhook != ""
    notify: {<<: *message, to: ["webhook:${inputs.webhook}"]}
    on_failure: continue
outputs:
  verdict: ${steps.verdict.output.verdict}
  found_on: ${suspects.hosts()}
  executables: ${suspects.map(p, has(p.exe_sha256), p.exe_sha256).distinct()}
  not_kept: ${not_kept}
  killed: ${steps.kill.all.killed.hosts()}
  came_back: ${steps.recheck.all.processes.filter(p, any_hash || coalesce(p.exe_sha256) in inputs.sha256).hosts()}
  isolated: ${steps.isolate.ok.hosts()}
  not_looked_at: ${(missed + missed_later).hosts()}
  findings: ${steps.check.all.findings.pick(["host", "severity", "check", "place"]).take(1000, 30000)}
  not_checked: ${steps.check.missed()}
