# Traces an incident, checks its hosts, looks its indicators up, and asks the fleet who else has them. It only observes.
# What it finds becomes alerts of the incident, and changes the score. It also checks hosts whose alerts fall just short of an incident.
playbook: enrich-incident
version: 2
info: {category: threat-hunting, impact: 10, owner: soc, description: Ask intelligence and the hosts about each new incident}
triggers:
  - event: incident_finding
    when: coalesce(event.metadata.product.name) == "Cordon" && event.unmapped.reported > 0
    dedupe: {key: "${event.finding_info.uid}/${event.unmapped.reported}", window: 7d}   # its own findings do not start it again
  - event: scan_activity      # triage asks about one host, within its budget
    when: coalesce(event.metadata.product.name) == "Cordon" && has(event.unmapped.group)
    dedupe: {key: "${event.unmapped.hosts[0]}", window: 24h}
inputs:
  incident: {type: string, from: "${coalesce(event.finding_info.uid, '')}"}
  hosts: {type: list<host>, from: "${event.unmapped.hosts}", default: [], max: 50}
  hosts_total: {type: int, from: "${coalesce(event.unmapped.hosts_total, 0)}", default: 0}
  addresses: {type: list<ip>, from: "${coalesce(event.unmapped.addresses, [])}", default: [], max: 50}
  hashes: {type: list<sha256>, from: "${coalesce(event.unmapped.hashes, []).filter(h, size(h) == 64 && h.matches('^[0-9a-f]+$'))}", default: [], max: 50}
limits: {timeout: 2h}
targets:
  own:    {hosts: "${inputs.hosts}", allow_empty: true}
  others: {select: "size(inputs.addresses) + size(inputs.hashes) > 0 && !(agent.id in inputs.hosts)", allow_empty: true}
let:
  indicators: inputs.addresses + inputs.hashes
  malicious: steps.intel.ok.map(i, i.output.verdict == "malicious", i.output.value)
  log_days: coalesce(config.enrich_log_days, 7)
  trace_days: coalesce(config.enrich_trace_days, 30)
  sightings: >-
    (steps.connections.all.rows + steps.logs.all.rows + steps.programs.all.rows + steps.files.all.matches)
    .groupBy(r, coalesce(r.remote_address, r.sha256)).filter(s, s.key in indicators)
  elsewhere: 'sightings.map(s, {"value": s.key, "bad": s.key in malicious, "hosts": s.items.hosts().take(11)})'
  missed: steps.connections.missed() + steps.logs.missed() + steps.programs.missed() + steps.files.missed(["nothing_read"])
  checked_total: 'inputs.hosts_total > 0 ? inputs.hosts_total : size(inputs.hosts)'
  only_tables: 'cel.bind(tables, coalesce(config.enrich_tables, []), size(tables) > 0 ? " (only " + tables.join(", ") + ")" : "")'
  unsearched: 'size(coalesce(steps.judge.output.not_searched, [])) > 0 ? ", without the files of containers, snaps and snapshots" : ""'
defaults:
  on_hosts: {strategy: {max_parallel: 200, fail_when: failed + unknown == total}, timeout: {queue: 1m, attempt: 15m}, on_failure: continue}
steps:
  trace:
    when: inputs.incident != "" && log_days > 0 && trace_days > 0
    playbook: {name: "library:trace"}
    with: {incident: "${inputs.incident}", since: "${trace_days}d"}
    on_failure: continue
  intel:
    when: has(config.intel_providers)
    foreach: {in: indicators, as: item, max_parallel: 4}
    do: intel.lookup
    with: {type: "${size(item) == 64 ? 'sha256' : 'ip'}", value: "${item}", providers: "${coalesce(config.intel_providers, [])}", cache: 1h}
    strategy: {fail_when: failed + unknown == total}
    on_failure: continue
  listed:
    needs: [intel.done]
    foreach: {in: malicious, as: item, max_parallel: 4}
    do: alert.raise
    with:
      title: An indicator is known to be malicious
      severity: medium
      host: ${coalesce(inputs.hosts[0], item)}
      indicator: ${item}
      malicious: true
  check: {targets: own, do: host.check, with: {tables: "${coalesce(config.enrich_tables, [])}"}, timeout: {attempt: 30m}}
  judge: {needs: [check.done], when: size(steps.check.ok) > 0, do: check.judge, with: {step: check, alert: true}, on_failure: continue}
  connections:
    targets: others
    when: size(inputs.addresses) > 0
    do: host.query
    with: {table: sockets, equals: {remote_address: "${inputs.addresses}"}}
    timeout: {attempt: 5m}
  logs:                       # the host where an intruder got in often has no connection to them any more
    targets: others
    when: size(inputs.addresses) > 0 && log_days > 0
    do: host.query
    with: {table: timeline, changed_since: "${log_days}d", equals: {kind: [login, request], mentions: "${inputs.addresses}"}, repeats_max: 2}
  programs:
    targets: others
    when: size(inputs.hashes) > 0
    do: host.query
    with: {table: processes, include: [hash], equals: {sha256: "${inputs.hashes}"}}
  files:
    targets: others
    when: size(inputs.hashes) > 0
    do: file.find
    with: {roots: "${coalesce(config.enrich_roots, ['/tmp', '/var/tmp', '/dev/shm'])}", sha256: "${inputs.hashes}", max_matches: 50, missing: allow}
  spread:                     # what more than ten hosts have is common, unless it is known to be malicious
    needs: [intel.done, connections.done, logs.done, programs.done, files.done]
    foreach:
      as: item
      in: 'elsewhere.map(e, e.bad || size(e.hosts) <= 10, e.hosts.map(h, {"host": h, "value": e.value, "bad": e.bad})).flatten().take(100)'
    do: alert.raise
    with:
      title: Another host has an indicator of the incident
      severity: "${item.bad ? 'high' : 'medium'}"
      host: ${item.host}
      indicator: ${item.value}
      malicious: ${item.bad}
  note:
    needs: [intel.done, judge.done, connections.done, logs.done, programs.done, files.done]
    when: inputs.incident != ""
    do: incident.update
    with:
      incident: ${inputs.incident}
      note: >-
        Looked up ${size(steps.intel.ok)} of ${size(indicators)} indicators.
        Checked ${size(steps.check.ok)} of ${checked_total} hosts${only_tables}: ${coalesce(steps.judge.output.verdict, "unknown")}${unsearched}.
        Indicators on other hosts: ${size(elsewhere)}, on more than ten: ${size(elsewhere.filter(e, size(e.hosts) > 10))}.
        Missing or partial answers: ${size(missed)}.
  not_traced:
    needs: [trace.failed]
    do: incident.update
    with: {incident: "${inputs.incident}", note: "The trace failed. `cordon trace ${inputs.incident}` tries again."}
