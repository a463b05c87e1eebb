# Searches files, processes, sockets and logs for a list of indicators. It only observes. `cordon hunt` runs it.
playbook: hunt
version: 3
info: {category: threat-hunting, impact: 10, owner: soc, description: Search the fleet for a list of indicators}
inputs:
  indicators: {type: string, pattern: "sha256:[0-9a-f]{64}"}   # give --input indicators=@FILE
  indicators_unread: {type: int, default: 0, min: 0}   # values of FILE that could not be read; `cordon` sets it
  accept_unread: {type: bool, default: false}   # true: those values are no gap
  hosts: {type: list<host>, default: [], distinct: true}   # none: every host
  labels: {type: list<string>, default: [], max: 16}   # KEY=VALUE: only hosts with all of these
  search: {type: list<string>, default: [], max: 4, distinct: true}   # files, processes, sockets, logs; none: all
  roots: {type: list<path>, default: [], max: 64}   # none: the usual folders
  logs: {type: list<path>, default: [], max: 64}   # none: /var/log
  size_max: {type: size, default: 1GiB}
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
limits: {timeout: 24h}
targets:
  named: {hosts: "${inputs.hosts}", allow_empty: true}   # refuses a name that no host has
  all:
    select: >-
      (size(inputs.hosts) == 0 || agent.id in inputs.hosts)
      && inputs.labels.all(l, cel.bind(key, l.split("=")[0], key in agent.labels && agent.labels[key] == l.substring(size(key) + 1)))
let:
  found_on: steps.search.ok.filter(i, i.output.found > 0).hosts()
  summary: "hunt ${run.id}: ${steps.verdict.output.verdict}, matches on ${size(found_on)} of ${size(steps.search.items)} host(s)"
steps:
  search:
    targets: all
    do: scan.indicators
    with:
      indicators: ${inputs.indicators}
      search: ${inputs.search}
      roots: ${inputs.roots}
      logs: ${inputs.logs}
      max_file_bytes: ${inputs.size_max}
      missing: allow
    strategy: {max_parallel: 200, fail_when: ok == 0}
    retry: {max: 2, when: error.code == "interrupted"}   # the agent was restarted
    timeout: {queue: 1m, heartbeat: 1m, attempt: 2h}
    on_failure: continue
  check:                      # finds what starts or runs the matches, on each host as soon as it has answered
    needs: [search.done]
    targets: all
    when: steps.search.here.status == "succeeded" && steps.search.here.output.found > 0
    do: host.check
    with: {tables: [accounts, processes, sockets, ssh_keys, startup], inventory: false}
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 1m, heartbeat: 1m, attempt: 5m}
    on_failure: continue
  verdict:
    needs: [search.done]
    decide:
      - {when: size(found_on) > 0, set: {verdict: found, severity: high}}
      - when: size(steps.search.missed()) > 0 || (inputs.indicators_unread > 0 && !inputs.accept_unread)
        set: {verdict: incomplete, severity: medium}
      - else: {verdict: not_found, severity: low}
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
  found_on: ${found_on}
  in_part: ${steps.search.ok.filter(i, !i.output.complete).hosts()}
  not_searched: ${steps.search.missed().except(steps.search.ok.hosts())}
  findings: >-
    ${steps.check.ok.filter(i, size(i.output.findings) > 0).take(200).map(i, i.output.findings.take(20).map(f,
    f.merge({"host": i.target.id}))).flatten().pick(["host", "severity", "check", "place", "detail"]).take(1000, 20000)}
  not_checked: ${steps.check.missed()}
