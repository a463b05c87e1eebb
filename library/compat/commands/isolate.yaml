# What `cordon isolate` of release 0.3.0 sends: it takes any number of hosts, and waits a minute for offline ones.
playbook: isolate
version: 2
info: {category: containment, impact: 60, owner: soc, description: Cut hosts off the network}
inputs:
  hosts:   {type: list<host>, min: 1, distinct: true}
  reason:  {type: string, min: 8, max: 900}                                # for the audit, and for those who are told
  ttl:     {type: duration, default: 24h}                                  # how long an isolation lasts at most
  allow:   {type: list<string>, default: [], max: 30}                      # what stays reachable besides the coordinators: a jump host, `dns`
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}         # a named connection that is told too; empty: only the log
limits: {timeout: 721m}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  isolate:                                  # a host that is away or fails holds up no other
    targets: all
    do: host.isolate
    with: {allow: "${['coordinator'] + inputs.allow}", ttl: "${inputs.ttl}"}
    gate:
      when: has(target.labels.criticality) && target.labels.criticality.lowerAscii() == "critical"
      approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, on_expiry: reject, not: requester}
    retry: {max: 3, initial: 2s, factor: 2, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    strategy: {fail_when: ok + failed + unknown == total && ok < total}
    timeout: {queue: 1m, attempt: 60s, total: 121m}
finally:
  summary: {decide: [{else: {text: "isolate ${run.id}: ${size(steps.isolate.ok)} of ${size(inputs.hosts)} host(s) isolated: ${inputs.reason}"}}]}
  log_summary: {notify: {to: ["log:soc"], severity: high, text: "${steps.summary.output.text}"}}
  page: {when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: high, text: "${steps.summary.output.text}"}, on_failure: continue}
  processes:                                # what runs there, before anybody cleans up; it comes last, so nothing waits for it
    targets: all
    when: steps.isolate.here.status == "succeeded"
    do: host.query
    with: {table: processes}
    strategy: {fail_when: failed + unknown == total}
    timeout: {total: 30s}
    on_failure: continue
outputs:
  isolated: "${steps.isolate.ok.map(i, i.target.id)}"
  not_isolated: "${steps.isolate.items.filter(i, i.status != 'succeeded').map(i, i.target.id)}"
