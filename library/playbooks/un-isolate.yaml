# Lets isolated hosts back on the network: one first, then a tenth, then the rest. People approve each group. If hashes
# are given, a host stays isolated when one of these files is still there, or when it was not fully searched.
playbook: un-isolate
version: 7
info: {category: recovery, impact: 60, owner: soc, description: Let isolated hosts back on the network in groups}
inputs:
  hosts: {type: list<host>, min: 1, distinct: true}
  reason: {type: string, min: 8, max: 900}
  sha256: {type: list<sha256>, default: [], max: 1000, distinct: true}   # files that must be gone first
  roots: {type: list<path>, min: 1, max: 64, default: &usual [/home, /root, /opt, /srv, /tmp, /var/tmp, /dev/shm, /usr/local]}
  approve_all: {type: bool, default: true}   # false: people are asked about critical hosts only
  require_clean: {type: bool, default: false}   # true: a high finding or a gap of the checks keeps a host isolated
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
limits: {timeout: 12h}
targets:
  all: {hosts: "${inputs.hosts}"}
  cleared: {within: all, hosts: "${size(nowhere) > 0 ? [] : inputs.hosts.except(held_back)}"}
let:
  still_infected: steps.check.all.matches.hosts()
  # The most severe finding of a host comes first.
  not_clean: steps.verify.ok.filter(i, i.output.findings.take(1).exists(f, f.severity == "high")).hosts()
  compromised: not_clean + steps.inspect.ok.filter(i, i.output.findings.take(1).exists(f, f.severity == "high")).hosts()
  held_back: still_infected + not_clean + [steps.check, steps.verify].missed(inputs.accept_gaps)
  usual_roots: *usual
  named_roots: inputs.roots.except(usual_roots).map(r, "/" + r.split("/").except(["", "."]).join("/"))
  nowhere: >-                 # folders that a person named, and that were searched on no host
    named_roots.filter(r, size(steps.check.ok) > 0 && steps.check.ok.all(i,
    i.output.errors.exists(s, s.path == r && !(s.code in ["other_mount", "partly_outside_policy"]))))
  about_nowhere: 'size(nowhere) > 0 ? ", looked at nowhere: " + nowhere.join(" ") : ""'
  warning: >-
    un-isolate ${run.id}: ${size(compromised)} host(s) still have high findings:
    cordon results ${run.id} --step ${inputs.require_clean ? "verify" : "inspect"}
  summary: "un-isolate ${run.id}: ${size(steps.release.ok)} of ${size(inputs.hosts)} host(s) released${about_nowhere}"
  checked: steps.inspect.ok + steps.verify.ok
steps:
  check:
    targets: all
    when: size(inputs.sha256) > 0
    do: file.find
    with: {roots: "${inputs.roots}", sha256: "${inputs.sha256}", max_matches: 100, missing: allow}
    strategy: &each_host {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 30m}
    on_failure: continue
  inspect:                    # only informs, so it searches no disk and no release waits for it
    needs: [check.done]
    targets: all
    when: inputs.approve_all && !inputs.require_clean
    do: host.check
    with: {tables: [accounts, processes, sockets, ssh_keys, startup], inventory: false}
    strategy: *each_host
    timeout: {queue: 1m, heartbeat: 1m, attempt: 5m}
    on_failure: continue
  verify:
    needs: [check.done]
    targets: all
    when: inputs.require_clean
    do: host.check
    with: {inventory: false}
    strategy: *each_host
    timeout: {queue: 1m, heartbeat: 1m, attempt: 30m}
    on_failure: continue
  warn:
    needs: [inspect.done, verify.done]
    when: size(compromised) > 0
    notify: {to: ["log:soc"], severity: high, text: "${warning}"}
  page_warning:
    needs: [warn]
    when: inputs.webhook != ""
    notify: {to: ["webhook:${inputs.webhook}"], severity: high, text: "${warning}"}
    on_failure: continue
  release:
    needs: [verify.done]
    targets: cleared
    do: host.release
    with: {reason: "${run.id}: ${inputs.reason}"}
    gate:
      when: inputs.approve_all || coalesce(target.labels.criticality, "").lowerAscii() == "critical"
      approve: {roles: [incident-commander, approver], expires: 1h, not: requester}
    strategy: {canary: 1, waves: [10%], soak: 5m}
    retry: {max: 5, initial: 2s, max_delay: 30s, when: 'error.code in ["unreachable", "busy"]'}
    timeout: {queue: 10m, attempt: 60s, total: 30m}
    compensate: {do: host.isolate, with: {allow: [coordinator], ttl: 4h}}
    on_failure: continue
  log_summary:
    needs: [release.done]
    notify: &message {to: ["log:soc"], severity: medium, text: "${summary}"}
  page:
    needs: [log_summary]
    when: inputs.webhook != ""
    notify: {<<: *message, to: ["webhook:${inputs.webhook}"]}
    on_failure: continue
outputs:
  released: ${steps.release.ok.filter(i, i.output.was_isolated).hosts()}
  was_not_isolated: ${steps.release.ok.filter(i, !i.output.was_isolated).hosts()}
  foreign_edits: ${steps.release.all.foreign_edits.hosts()}
  still_infected: ${still_infected}
  not_released: ${inputs.hosts.except(steps.release.ok.hosts())}
  nowhere: ${nowhere}
  findings: >-
    ${checked.filter(i, size(i.output.findings) > 0).take(200).map(i, i.output.findings.take(20).map(f,
    f.merge({"host": i.target.id}))).flatten().pick(["host", "severity", "check", "place", "detail"]).take(1000, 20000)}
  not_checked: ${[steps.inspect, steps.verify].missed()}
