# A part of ransomware-response. In an outbreak, one run of it serves many infected hosts.
playbook: ransomware-spread
version: 1
info: {attack: [T1486], category: malware, impact: 90, tlp: amber, owner: soc, description: Scans the peers of hosts with ransomware}
inputs:
  incident: {type: string}
  hosts: {type: list<host>, min: 1}     # the infected ones
  addresses: {type: list<string>}       # the other ends of their connections
limits: {timeout: 4h}
targets:
  connected:
    select: >-
      !agent.isolated && (agent.peers.exists(p, p in inputs.hosts) || coalesce(agent.facts.addresses, []).exists(a, a in inputs.addresses))
      && !(agent.id in inputs.hosts)
    allow_empty: true
let:
  chat: coalesce(config.chat, "slack")
  found: steps.scan.all.matches.hosts()
  is_unpublished: steps.respond.failed.exists(t, t.error.code == "no_such_playbook")
  open_points: >-
    (is_unpublished ? steps.respond_from_library.failed : steps.respond.failed)
    .map(t, "no run began for the infected " + t.item.take(10).join(", ") + ", which another run may hold")
    + steps.scan.missed().map(h, h + " is not fully scanned")
  title: "${inputs.incident}: gaps in the search for its spread"
steps:
  scan:
    targets: connected
    dedupe: {key: "${inputs.incident}", window: 15m}
    do: host.scan
    with: {yara: "ruleset://ransomware", paths: "${config.data_paths}", max_cpu: 30%}
    strategy: {max_parallel: 100, fail_when: ok + failed + unknown == total && ok == 0 && failed > 0}
    timeout: {queue: 1m, attempt: 30m, heartbeat: 30s}
    on_failure: continue
  respond: &respond           # with the published text, because you may have changed it
    needs: [scan.done]
    when: size(found) > 0
    foreach: {in: found.chunks(200), as: hosts}
    playbook: {name: ransomware-response, max_depth: 6, wait: false}
    with: {hosts: "${hosts}"}
    on_failure: continue
  respond_from_library:
    <<: *respond
    needs: [respond.done]
    when: is_unpublished
    playbook: {name: "library:ransomware-response", max_depth: 6, wait: false}
  tell_gaps:
    needs: [respond_from_library.done]
    when: size(open_points) > 0
    playbook: {name: "library:summary"}
    batch: 2m
    with: {to: ["${chat}"], severity: high, title: "${title}", items: "${open_points.take(1000)}"}
    on_failure: continue
  page:                       # at the last level of nesting, neither a response nor a summary can start
    needs: [tell_gaps.failed]
    notify:
      to: ["webhook:${coalesce(config.pager, 'pagerduty')}", "webhook:${chat}"]
      severity: high
      text: '${title} (${size(open_points)}): ${open_points.take(10).join("; ")}'
    retry: {max: 5, initial: 2s}
