# Finds a process by its executable, name or hash, keeps its executable as evidence, ends it when people agree, and looks a minute later
# whether it came back. What fails on one host stops nothing on the others. A host on which it did is isolated, if so asked, and stays so: letting it back is `un-isolate`.
playbook: suspicious-process
version: 5
info: {attack: [T1059, T1543], category: execution, impact: 60, owner: soc, description: Find a process and keep its executable and end it}
inputs:
  hosts:   {type: list<host>, min: 1, max: 10000, distinct: true}
  exe:     {type: string, min: 1, max: 1024}                               # a pattern for the executable's path, such as /tmp/**
  name:    {type: string, default: "*", min: 1, max: 64}                   # a pattern for the process's name
  sha256:  {type: list<sha256>, default: [], max: 1000, distinct: true}    # only executables with one of these; none: any
  kill:    {type: bool, default: true}                                     # people are asked in any case
  kill_unkept: {type: bool, default: false}                                # also end processes whose program could not be kept
  isolate: {type: bool, default: false}                                    # hosts on which it came back
  ttl:     {type: duration, default: 4h}                                   # how long an isolation lasts at most
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps that you accept, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}         # a named connection that is told too; empty: only the log
limits: {timeout: 8h}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  list_processes:
    targets: all
    do: process.list
    with: {exe: "${inputs.exe}", name: "${inputs.name}", with_hash: true}
    strategy: {max_parallel: 500, fail_when: failed + unknown == total}
    timeout: {queue: 5m, attempt: 2m}
    on_failure: continue
  verdict:                                  # the hosts, and on each exactly which processes
    needs: [list_processes.done]
    decide:
      - when: steps.list_processes.ok.exists(i, i.output.processes.exists(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256)))
        set:
          verdict: found
          severity: high
          hosts: "${steps.list_processes.ok.filter(i, i.output.processes.exists(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))).map(i, i.target.id)}"
      - when: >-                            # a program that could not be hashed may be one of them
          steps.list_processes.items.exists(i, i.status != "succeeded" || !false
          || (size(inputs.sha256) > 0 && i.output.processes.exists(p, !has(p.exe_sha256))))
        set: {verdict: incomplete, severity: medium, hosts: []}
      - else: {verdict: not_found, severity: low, hosts: []}
  evidence:                                 # before it is ended, and from the process: many have deleted their file
    needs: [list_processes.done, verdict]
    targets: all
    when: steps.list_processes.here.status == "succeeded" && steps.list_processes.here.output.processes.exists(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))
    do: file.collect
    with:
      processes: "${steps.list_processes.here.output.processes.filter(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256)).map(p, {'pid': p.pid, 'start_ticks': p.start_ticks}).take(1000)}"
      max_bytes: 256MiB
      max_files: 50
      missing: allow                        # one that has ended meanwhile: the others are kept all the same
    timeout: {queue: 5m, attempt: 10m}
    strategy: {fail_when: failed + unknown == total}
    on_failure: continue
  copy_failures:                            # hosts that did not say which programs are kept
    needs: [evidence.done]
    decide:
      - else: {hosts: "${steps.evidence.items.filter(i, i.status != 'skipped' && !has(i.output.skipped)).map(i, i.target.id)}"}
  kill:                                     # pid, start and executable must still agree, so nothing else is hit; what is not kept lives on
    needs: [list_processes.done, evidence.done, verdict]
    targets: all
    when: >-
      inputs.kill && steps.list_processes.here.status == "succeeded" && steps.list_processes.here.output.processes.exists(p,
      (size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))
      && (inputs.kill_unkept || (steps.evidence.here.status == "succeeded" && has(p.exe_sha256)
      && steps.evidence.here.output.files.exists(f, f.sha256 == p.exe_sha256))))
    do: process.kill
    with:
      processes: >-
        ${steps.list_processes.here.output.processes.filter(p, (size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))
        && (inputs.kill_unkept || (steps.evidence.here.status == "succeeded" && has(p.exe_sha256)
        && steps.evidence.here.output.files.exists(f, f.sha256 == p.exe_sha256)))).map(p, {'pid': p.pid, 'start_ticks': p.start_ticks, 'exe': p.exe}).take(256, 50000)}
      signal: KILL
      with_children: true
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, on_expiry: reject, not: requester}}
    timeout: {queue: 5m, attempt: 1m}
    strategy: {fail_when: failed + unknown == total}
    on_failure: continue
  recheck:
    needs: [kill.done]
    targets: all
    when: steps.kill.here.status in ["succeeded", "unknown"]
    delay: 1m
    do: process.list
    with: {exe: "${inputs.exe}", name: "${inputs.name}", with_hash: true}
    timeout: {queue: 5m, attempt: 2m}
    strategy: {fail_when: failed + unknown == total}
    on_failure: continue
  isolate:
    needs: [recheck.done]
    targets: all
    when: >-
      inputs.isolate && steps.recheck.here.status == "succeeded"
      && steps.recheck.here.output.processes.exists(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: "${inputs.ttl}"}
    gate: {when: has(target.labels.criticality) && target.labels.criticality.lowerAscii() == "critical", approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, on_expiry: reject, not: requester}}
    retry: {max: 3, initial: 2s, factor: 2, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    timeout: {queue: 10m, attempt: 90s, total: 15m}
    strategy: {fail_when: failed + unknown == total}
    on_failure: continue
  check:                                    # what lets the intruder come back; no containment waits for it
    needs: [verdict]
    targets: all
    when: target.id in steps.verdict.output.hosts
    do: host.info
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  summary:
    needs: [verdict, isolate.done]
    decide:
      - else: {text: "suspicious-process ${run.id}: ${steps.verdict.output.verdict} on ${size(steps.verdict.output.hosts)} of ${size(inputs.hosts)} host(s), ended on ${size(steps.kill.ok)}, program not kept on ${size(steps.evidence.items.filter(i, i.status != 'skipped' && (i.status != 'succeeded' || size(i.output.skipped) > 0)))}, isolated ${size(steps.isolate.ok)}"}
  log_summary: {needs: [summary, verdict], notify: {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}}
  page: {needs: [summary, verdict], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}, on_failure: continue}
outputs:
  verdict: "${steps.verdict.output.verdict}"
  found_on: "${steps.verdict.output.hosts}"
  executables: "${steps.list_processes.ok.map(i, i.output.processes.filter(p, has(p.exe_sha256) && (size(inputs.sha256) == 0 || p.exe_sha256 in inputs.sha256)).map(p, p.exe_sha256)).flatten().distinct()}"
  not_kept: >-
    ${steps.evidence.items.filter(i, has(i.output.skipped) && size(i.output.skipped) > 0).map(i,
    {'host': i.target.id, 'programs': i.output.skipped.map(s, s.path)})
    + (size(steps.copy_failures.output.hosts) * size(steps.list_processes.ok) > 2000000 ? steps.copy_failures.output.hosts.map(h, {'host': h, 'programs': []})
    : steps.list_processes.ok.filter(i, i.target.id in steps.copy_failures.output.hosts).map(i, {'host': i.target.id, 'programs':
    i.output.processes.filter(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256)).map(p, p.exe).distinct().take(256, 50000)}))}
  killed: "${steps.kill.ok.filter(i, size(i.output.killed) > 0).map(i, i.target.id)}"
  came_back: "${steps.recheck.ok.filter(i, i.output.processes.exists(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))).map(i, i.target.id)}"
  isolated: "${steps.isolate.ok.map(i, i.target.id)}"
  not_looked_at: >-
    ${(steps.list_processes.items + steps.recheck.items).filter(i, i.status != 'skipped' && (i.status != 'succeeded' || !false
    || (size(inputs.sha256) > 0 && i.output.processes.exists(p, !has(p.exe_sha256))))).map(i, i.target.id).distinct()}
  findings: >-
    ${steps.check.ok.map(i, [].map(f, {'host': i.target.id, 'severity': f.severity, 'check': f.check, 'place': f.place})).flatten().take(1000, 30000)}
  not_checked: "${steps.check.items.filter(i, i.status != 'skipped' && !false).map(i, i.target.id)}"
