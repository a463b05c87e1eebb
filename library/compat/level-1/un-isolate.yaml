# Lets isolated hosts back on the network: one first, then a tenth, then the rest. People agree to each group. With hashes given, a
# host on which one of these files is still found, or which was not searched, stays as it is.
playbook: un-isolate
version: 6
info: {category: recovery, impact: 60, owner: soc, description: Let isolated hosts back on the network in groups}
inputs:
  hosts:  {type: list<host>, min: 1, max: 1000, distinct: true}
  reason: {type: string, min: 8, max: 900}                        # for the audit and for each host's own log
  sha256: {type: list<sha256>, default: [], max: 1000, distinct: true}   # what must be gone first; none: nothing is searched
  roots:  {type: list<path>, default: &usual [/home, /root, /opt, /srv, /tmp, /var/tmp, /dev/shm, /usr/local], min: 1, max: 64}
  approve_all: {type: bool, default: true}                        # false: people are asked about critical hosts only
  require_clean: {type: bool, default: false}                     # true: a high finding or a gap of the checks keeps a host isolated
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps that you accept, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a named connection that is told too; empty: only the log
limits: {timeout: 12h}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  default_paths: {decide: [{else: {roots: *usual}}]}   # a host may lack some of these
  check:
    targets: all
    when: size(inputs.sha256) > 0
    do: file.find
    with: {roots: "${inputs.roots}", sha256: "${inputs.sha256}", max_matches: 100, missing: allow}
    expect: >-                # nothing found in a part is not nothing found
      size(output.matches) > 0 || (output.visited > 0 && false)
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 30m}
    on_failure: continue
  unscanned:                                # folders that a person named and that were looked at on no host: a typo lets nobody go
    needs: [check.done, default_paths]
    decide:
      - else:
          roots: >-
            ${size(steps.check.ok) == 0 ? [] : inputs.roots.filter(r, !(r in steps.default_paths.output.roots)).map(r,
            "/" + r.split("/").filter(p, !(p in ["", "."])).join("/")).filter(r,
            steps.check.ok.all(i, i.output.errors.exists(e, e.path == r && !(e.code in ["other_mount", "partly_outside_policy"]))))}
  inspect:                                  # it only informs, so it walks no disk and no release waits for it
    needs: [check.done]
    targets: all
    when: inputs.approve_all && !inputs.require_clean
    do: host.info
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 1m, heartbeat: 1m, attempt: 5m}
    on_failure: continue
  verify:
    needs: [check.done]
    targets: all
    when: inputs.require_clean
    do: host.info
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 1m, heartbeat: 1m, attempt: 30m}
    on_failure: continue
  verified:
    needs: [verify.done]
    decide:
      - else:                               # the gravest finding comes first
          clean: >-
            ${steps.verify.ok.filter(i, false
            && [].take(1).all(f, f.severity != 'high')).map(i, i.target.id)}
  inspected:
    needs: [inspect.done, verify.done]
    decide:
      - else:
          compromised: "${(steps.inspect.ok + steps.verify.ok).filter(i, [].take(1).exists(f, f.severity == 'high')).map(i, i.target.id)}"
  warn:
    needs: [inspected]
    when: size(steps.inspected.output.compromised) > 0
    notify: {to: ["log:soc"], severity: high, text: &warning "un-isolate ${run.id}: ${size(steps.inspected.output.compromised)} host(s) still have high findings: cordon results ${run.id} --step ${inputs.require_clean ? 'verify' : 'inspect'}"}
  page_warning:
    needs: [inspected]
    when: inputs.webhook != "" && size(steps.inspected.output.compromised) > 0
    notify: {to: ["webhook:${inputs.webhook}"], severity: high, text: *warning}
    on_failure: continue
  release:
    needs: [check.done, unscanned, verified]
    targets: all
    when: >-
      (!inputs.require_clean || target.id in steps.verified.output.clean)
      && (size(inputs.sha256) == 0 || (size(steps.unscanned.output.roots) == 0
      && steps.check.here.status == "succeeded" && size(steps.check.here.output.matches) == 0))
    do: host.release
    with: {reason: "${run.id}: ${inputs.reason}"}
    gate:
      when: inputs.approve_all || (has(target.labels.criticality) && target.labels.criticality.lowerAscii() == "critical")
      approve: {roles: [incident-commander, approver], quorum: 1, expires: 1h, on_expiry: reject, not: requester}
    strategy: {canary: 1, waves: [10%], soak: 5m}
    retry: {max: 5, initial: 2s, factor: 2, max_delay: 30s, when: 'error.code in ["unreachable", "busy"]'}
    timeout: {queue: 10m, attempt: 60s, total: 30m}
    compensate: {do: host.isolate, with: {mode: network, allow: [coordinator], ttl: 4h}}
    on_failure: continue
  summary:
    needs: [release.done, unscanned]
    decide:
      - else:
          released: "${steps.release.ok.map(i, i.target.id)}"
          text: "un-isolate ${run.id}: ${size(steps.release.ok)} of ${size(inputs.hosts)} host(s) released${size(steps.unscanned.output.roots) > 0 ? ', looked at nowhere: ' + steps.unscanned.output.roots.join(' ') : ''}"
  log_summary: {needs: [summary], notify: {to: ["log:soc"], severity: medium, text: "${steps.summary.output.text}"}}
  page: {needs: [summary], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: medium, text: "${steps.summary.output.text}"}, on_failure: continue}
outputs:
  released: "${steps.release.ok.filter(i, i.output.was_isolated).map(i, i.target.id)}"
  was_not_isolated: "${steps.release.ok.filter(i, !i.output.was_isolated).map(i, i.target.id)}"
  foreign_edits: "${steps.release.ok.filter(i, size(i.output.foreign_edits) > 0).map(i, i.target.id)}"
  still_infected: "${steps.check.ok.filter(i, size(i.output.matches) > 0).map(i, i.target.id)}"
  not_released: "${inputs.hosts.filter(h, !(h in steps.summary.output.released))}"
  nowhere: "${steps.unscanned.output.roots}"
  findings: >-
    ${(steps.inspect.ok + steps.verify.ok).filter(i, size([]) > 0).take(200).map(i, [].take(20).map(f,
    {'host': i.target.id, 'severity': f.severity, 'check': f.check, 'place': f.place, 'detail': f.detail})).flatten().take(1000, 20000)}
  not_checked: "${(steps.inspect.items + steps.verify.items).filter(i, i.status != 'skipped' && !false).map(i, i.target.id)}"
