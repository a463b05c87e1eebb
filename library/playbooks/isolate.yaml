# Cuts hosts off the network, all at once. People are asked about critical hosts. The run fails unless every host is cut
# off. The isolation outlives the run: `un-isolate` ends it.
playbook: isolate
version: 3
info: {category: containment, impact: 60, owner: soc, description: Cut hosts off the network}
inputs:
  hosts: {type: list<host>, min: 1, distinct: true}
  reason: {type: string, min: 8, max: 900}
  ttl: {type: duration, default: 24h}
  allow: {type: list<string>, default: [], max: 30}   # what stays reachable besides the coordinators: a jump host, `dns`
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
limits: {timeout: 12h}
targets:
  all: {hosts: "${inputs.hosts}"}
let:
  isolated: steps.isolate.ok.hosts()
  summary: "isolate ${run.id}: ${size(isolated)} of ${size(inputs.hosts)} host(s) isolated: ${inputs.reason}"
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {allow: "${['coordinator'] + inputs.allow}", ttl: "${inputs.ttl}"}
    gate:
      when: coalesce(target.labels.criticality, "").lowerAscii() == "critical"
      approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, not: requester}
    retry: {max: 3, initial: 2s, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    strategy: {fail_when: ok + failed + unknown == total && ok < total}   # only after every host was tried
    timeout: {queue: 1h, attempt: 60s, total: 2h}
finally:
  log_summary: {notify: {to: ["log:soc"], severity: high, text: "${summary}"}}
  page: {when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: high, text: "${summary}"}, on_failure: continue}
  processes:                  # records what runs there, before anybody cleans up
    targets: all
    when: steps.isolate.here.status == "succeeded"
    do: host.query
    with: {table: processes}
    strategy: {fail_when: failed + unknown == total}
    timeout: {total: 30s}
    on_failure: continue
outputs:
  isolated: ${isolated}
  not_isolated: ${inputs.hosts.except(isolated)}
