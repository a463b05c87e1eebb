# Finds a process by its executable, name or hash, keeps its executable as evidence, ends it when people agree, and looks a minute later
# whether it came back. What fails on one host stops nothing on the others. A host on which it did is isolated, if so asked, and stays so: letting it back is `un-isolate`.
playbook: suspicious-process
version: 3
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
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}         # a named connection that is told too; empty: only the log
limits: {timeout: 8h}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  look:
    targets: all
    do: process.list
    with: {exe: "${inputs.exe}", name: "${inputs.name}", with_hash: true}
    strategy: {max_parallel: 500, fail_when: failed + unknown == total}
    timeout: {queue: 5m, attempt: 2m}
    on_failure: continue
  found:                                    # the hosts, and on each exactly which processes
    needs: [look.done]
    decide:
      - when: steps.look.ok.exists(i, i.output.processes.exists(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256)))
        set:
          verdict: found
          severity: high
          hosts: "${steps.look.ok.filter(i, i.output.processes.exists(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))).map(i, i.target.id)}"
      - when: >-                            # a program that could not be hashed may be one of them
          steps.look.items.exists(i, i.status != "succeeded" || i.output.truncated || (has(i.output.unseen) && i.output.unseen > 0)
          || (size(inputs.sha256) > 0 && i.output.processes.exists(p, !has(p.exe_sha256))))
        set: {verdict: incomplete, severity: medium, hosts: []}
      - else: {verdict: not_found, severity: low, hosts: []}
  evidence:                                 # before it is ended, and from the process: many have deleted their file
    needs: [look.done, found]
    targets: all
    when: steps.look.here.status == "succeeded" && steps.look.here.output.processes.exists(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))
    do: file.collect
    with:
      processes: "${steps.look.here.output.processes.filter(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256)).map(p, {'pid': p.pid, 'start_ticks': p.start_ticks}).take(1000)}"
      max_bytes: 256MiB
      max_files: 50
      missing: allow                        # one that has ended meanwhile: the others are kept all the same
    timeout: {queue: 5m, attempt: 10m}
    strategy: {fail_when: failed + unknown == total}
    on_failure: continue
  unreported:                               # hosts that did not say which programs are kept
    needs: [evidence.done]
    decide:
      - else: {hosts: "${steps.evidence.items.filter(i, i.status != 'skipped' && !has(i.output.skipped)).map(i, i.target.id)}"}
  kill:                                     # pid, start and executable must still agree, so nothing else is hit; what is not kept lives on
    needs: [look.done, evidence.done, found]
    targets: all
    when: >-
      inputs.kill && steps.look.here.status == "succeeded" && steps.look.here.output.processes.exists(p,
      (size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))
      && (inputs.kill_unkept || (steps.evidence.here.status == "succeeded" && has(p.exe_sha256)
      && steps.evidence.here.output.files.exists(f, f.sha256 == p.exe_sha256))))
    do: process.kill
    with:
      processes: >-
        ${steps.look.here.output.processes.filter(p, (size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))
        && (inputs.kill_unkept || (steps.evidence.here.status == "succeeded" && has(p.exe_sha256)
        && steps.evidence.here.output.files.exists(f, f.sha256 == p.exe_sha256)))).map(p, {'pid': p.pid, 'start_ticks': p.start_ticks, 'exe': p.exe}).take(256, 50000)}
      signal: KILL
      with_children: true
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, on_expiry: reject, not: requester}}
    timeout: {queue: 5m, attempt: 1m}
    strategy: {fail_when: failed + unknown == total}
    on_failure: continue
  again:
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
    needs: [again.done]
    targets: all
    when: >-
      inputs.isolate && steps.again.here.status == "succeeded"
      && steps.again.here.output.processes.exists(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: "${inputs.ttl}"}
    gate: {when: has(target.labels.criticality) && target.labels.criticality.lowerAscii() == "critical", approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, on_expiry: reject, not: requester}}
    retry: {max: 3, initial: 2s, factor: 2, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    timeout: {queue: 10m, attempt: 90s, total: 15m}
    strategy: {fail_when: failed + unknown == total}
    on_failure: continue
  summary:
    needs: [found, isolate.done]
    decide:
      - else: {text: "suspicious-process ${run.id}: ${steps.found.output.verdict} on ${size(steps.found.output.hosts)} of ${size(inputs.hosts)} host(s), ended on ${size(steps.kill.ok)}, program not kept on ${size(steps.evidence.items.filter(i, i.status != 'skipped' && (i.status != 'succeeded' || size(i.output.skipped) > 0)))}, isolated ${size(steps.isolate.ok)}"}
  log_summary: {needs: [summary, found], notify: {to: ["log:soc"], severity: "${steps.found.output.severity}", text: "${steps.summary.output.text}"}}
  page: {needs: [summary, found], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: "${steps.found.output.severity}", text: "${steps.summary.output.text}"}, on_failure: continue}
outputs:
  verdict: "${steps.found.output.verdict}"
  found_on: "${steps.found.output.hosts}"
  executables: "${steps.look.ok.map(i, i.output.processes.filter(p, has(p.exe_sha256) && (size(inputs.sha256) == 0 || p.exe_sha256 in inputs.sha256)).map(p, p.exe_sha256)).flatten().distinct()}"
  not_kept: >-
    ${steps.evidence.items.filter(i, has(i.output.skipped) && size(i.output.skipped) > 0).map(i,
    {'host': i.target.id, 'programs': i.output.skipped.map(s, s.path)})
    + (size(steps.unreported.output.hosts) * size(steps.look.ok) > 2000000 ? steps.unreported.output.hosts.map(h, {'host': h, 'programs': []})
    : steps.look.ok.filter(i, i.target.id in steps.unreported.output.hosts).map(i, {'host': i.target.id, 'programs':
    i.output.processes.filter(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256)).map(p, p.exe).distinct().take(256, 50000)}))}
  killed: "${steps.kill.ok.filter(i, size(i.output.killed) > 0).map(i, i.target.id)}"
  came_back: "${steps.again.ok.filter(i, i.output.processes.exists(p, size(inputs.sha256) == 0 || (has(p.exe_sha256) && p.exe_sha256 in inputs.sha256))).map(i, i.target.id)}"
  isolated: "${steps.isolate.ok.map(i, i.target.id)}"
  not_looked_at: >-
    ${(steps.look.items + steps.again.items).filter(i, i.status != 'skipped' && (i.status != 'succeeded' || i.output.truncated || (has(i.output.unseen) && i.output.unseen > 0)
    || (size(inputs.sha256) > 0 && i.output.processes.exists(p, !has(p.exe_sha256))))).map(i, i.target.id).distinct()}
