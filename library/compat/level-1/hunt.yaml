# Searches files, processes, sockets and logs for a list of indicators. It only observes. `cordon hunt` runs it.
playbook: hunt
version: 2
info: {category: threat-hunting, impact: 10, owner: soc, description: Search the fleet for a list of indicators}
inputs:
  indicators: {type: string, pattern: "sha256:[0-9a-f]{64}"}            # give --input indicators=@FILE
  indicators_unread: {type: int, default: 0, min: 0}                    # values of FILE that could not be read; `cordon` sets it
  accept_unread: {type: bool, default: false}                           # true: those values are no gap
  hosts:      {type: list<host>, default: [], max: 1000, distinct: true}   # none: every host
  labels:     {type: list<string>, default: [], max: 16}                # KEY=VALUE: only hosts with all of these
  search:     {type: list<string>, default: [], max: 4, distinct: true} # files, processes, sockets, logs; none: all
  roots:      {type: list<path>, default: [], max: 64}                  # none: the usual folders
  logs:       {type: list<path>, default: [], max: 64}                  # none: /var/log
  size_max:   {type: size, default: 1GiB}
  webhook:    {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
limits: {timeout: 24h}
targets:
  named: {hosts: "${inputs.hosts}", allow_empty: true}   # refuses a name that no host has
  all:
    select: >-
      (size(inputs.hosts) == 0 || agent.id in inputs.hosts)
      && inputs.labels.all(l, l.split("=")[0] in agent.labels && agent.labels[l.split("=")[0]] == l.substring(size(l.split("=")[0]) + 1))
steps:
  search:
    targets: all
    do: scan.indicators
    with:
      indicators: "${inputs.indicators}"
      search: "${inputs.search}"
      roots: "${inputs.roots}"
      logs: "${inputs.logs}"
      max_file_bytes: "${inputs.size_max}"
      missing: allow
    strategy: {max_parallel: 200, fail_when: "ok == 0"}
    retry: {max: 2, initial: 1s, when: 'error.code == "interrupted"'}   # the agent was restarted
    timeout: {queue: 1m, heartbeat: 1m, attempt: 2h}
    on_failure: continue
  check:                                    # what starts or runs the matches
    needs: [search.done]
    targets: all
    when: steps.search.here.status == "succeeded" && steps.search.here.output.found > 0
    do: host.info
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 1m, heartbeat: 1m, attempt: 5m}
    on_failure: continue
  verdict:
    needs: [search.done]
    decide:
      - when: steps.search.ok.exists(i, i.output.found > 0)
        set: {verdict: found, severity: high}
      - when: inputs.indicators_unread > 0 && !inputs.accept_unread
        set: {verdict: incomplete, severity: medium}
      - when: size(steps.search.ok) > 0 && size(steps.search.ok) == size(steps.search.items) && steps.search.ok.all(i, i.output.complete)
        set: {verdict: not_found, severity: low}
      - else: {verdict: incomplete, severity: medium}
  summary:
    needs: [search.done, verdict]
    decide:
      - else: {text: "hunt ${run.id}: ${steps.verdict.output.verdict}, matches on ${size(steps.search.ok.filter(i, i.output.found > 0))} of ${size(steps.search.items)} host(s)"}
  log_summary: {needs: [summary], notify: {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}}
  page: {needs: [summary], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}, on_failure: continue}
outputs:
  verdict: "${steps.verdict.output.verdict}"
  found_on: "${steps.search.ok.filter(i, i.output.found > 0).map(i, i.target.id)}"
  in_part: "${steps.search.ok.filter(i, !i.output.complete).map(i, i.target.id)}"
  not_searched: "${steps.search.items.filter(i, i.status != 'succeeded').map(i, i.target.id)}"
  findings: >-
    ${steps.check.ok.filter(i, size([]) > 0).take(200).map(i, [].take(20).map(f,
    {'host': i.target.id, 'severity': f.severity, 'check': f.check, 'place': f.place, 'detail': f.detail})).flatten().take(1000, 20000)}
  not_checked: "${steps.check.items.filter(i, i.status != 'skipped' && !false).map(i, i.target.id)}"
