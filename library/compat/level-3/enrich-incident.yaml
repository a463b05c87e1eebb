# Looks an incident's indicators up, checks its hosts, and asks the fleet who else has them. It only observes.
# What it finds becomes alerts of the incident, and changes the score.
playbook: enrich-incident
version: 1
info: {category: threat-hunting, impact: 10, owner: soc, description: Ask intelligence and the hosts about each new incident}
triggers:
  - event: incident_finding
    when: coalesce(event.metadata.product.name) == "Cordon" && event.unmapped.reported > 0
    dedupe: {key: "${event.finding_info.uid}/${event.unmapped.reported}", window: 7d}   # its own findings do not start it again
inputs:
  incident:    {type: string, from: "${event.finding_info.uid}"}
  hosts:       {type: list<host>, from: "${event.unmapped.hosts}", default: [], max: 50}
  hosts_total: {type: int, from: "${event.unmapped.hosts_total}", default: 0}
  addresses:   {type: list<ip>, from: "${event.unmapped.addresses}", default: [], max: 50}
  hashes:      {type: list<sha256>, from: "${event.unmapped.hashes.filter(h, size(h) == 64 && h.matches('^[0-9a-f]+$'))}", default: [], max: 50}
limits: {timeout: 2h}
targets:
  own:    {hosts: "${inputs.hosts}", allow_empty: true}
  others: {select: "size(inputs.addresses) + size(inputs.hashes) > 0 && !(agent.id in inputs.hosts)", allow_empty: true}
steps:
  intel:
    when: has(config.intel_providers)
    foreach: {in: "inputs.addresses + inputs.hashes", as: item, max_parallel: 4}
    do: intel.lookup
    with: {type: "${size(item) == 64 ? 'sha256' : 'ip'}", value: "${item}", providers: "${coalesce(config.intel_providers, [])}", cache: 1h}
    strategy: {fail_when: failed + unknown == total}
    on_failure: continue
  listed:
    needs: [intel.done]
    foreach: {in: "steps.intel.ok.filter(i, i.output.verdict == 'malicious').map(i, i.output.value)", as: item, max_parallel: 4}
    do: alert.raise
    with:
      title: An indicator is known to be malicious
      severity: medium
      host: "${size(inputs.hosts) > 0 ? inputs.hosts[0] : item}"
      indicator: "${item}"
      malicious: true
  check:
    targets: own
    do: host.check
    with: {tables: "${coalesce(config.enrich_tables, [])}"}
    strategy: &every_host {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 1m, attempt: 30m}
    on_failure: continue
  judge:
    needs: [check.done]
    when: size(steps.check.ok) > 0
    do: check.judge
    with: {step: check, alert: true}
    on_failure: continue
  connections:
    targets: others
    when: size(inputs.addresses) > 0
    do: host.query
    with: {table: sockets, equals: {remote_address: "${inputs.addresses}"}}
    strategy: *every_host
    timeout: {queue: 1m, attempt: 5m}
    on_failure: continue
  programs:
    targets: others
    when: size(inputs.hashes) > 0
    do: host.query
    with: {table: processes, include: [hash], equals: {sha256: "${inputs.hashes}"}}
    strategy: *every_host
    timeout: {queue: 1m, attempt: 15m}
    on_failure: continue
  files:
    targets: others
    when: size(inputs.hashes) > 0
    do: file.find
    with: {roots: "${coalesce(config.enrich_roots, ['/tmp', '/var/tmp', '/dev/shm'])}", sha256: "${inputs.hashes}", max_matches: 50, missing: allow}
    strategy: *every_host
    timeout: {queue: 1m, attempt: 15m}
    on_failure: continue
  fleet:
    needs: [connections.done, programs.done, files.done]
    decide:
      - else:
          found: >-                         # each indicator with the other hosts that have it
            ${[steps.connections.ok.filter(i, size(i.output.rows) > 0).map(i, {'host': i.target.id, 'has': i.output.rows.map(r, coalesce(r.remote_address))})
            + steps.programs.ok.filter(i, size(i.output.rows) > 0).map(i, {'host': i.target.id, 'has': i.output.rows.map(r, coalesce(r.sha256))})
            + steps.files.ok.filter(i, size(i.output.matches) > 0).map(i, {'host': i.target.id, 'has': i.output.matches.map(m, coalesce(m.sha256))})]
            .map(seen, (inputs.addresses + inputs.hashes).map(v, {'value': v, 'hosts': seen.filter(s, v in s.has).map(s, s.host).distinct().take(11, 4000)}))[0]}
          unknown: >-
            ${size((steps.connections.items + steps.programs.items + steps.files.items)
            .filter(i, i.status != "skipped" && (i.status != "succeeded" || !i.coverage.complete)))}
  spread:                                   # what more than ten hosts have is common, unless it is known to be malicious
    needs: [fleet, intel.done]
    foreach:
      as: item
      in: >-
        steps.fleet.output.found.map(f, {'f': f, 'bad': steps.intel.ok.exists(i, i.output.value == f.value && i.output.verdict == 'malicious')})
        .filter(x, x.bad || size(x.f.hosts) <= 10).map(x, x.f.hosts.map(h, {'host': h, 'value': x.f.value, 'bad': x.bad})).flatten().take(100, 50000)
    do: alert.raise
    with:
      title: Another host has an indicator of the incident
      severity: "${item.bad ? 'high' : 'medium'}"
      host: "${item.host}"
      indicator: "${item.value}"
      malicious: "${item.bad}"
  note:
    needs: [intel.done, check.done, judge.done, fleet]
    do: incident.update
    with:
      incident: "${inputs.incident}"
      note: >-
        Looked up ${size(steps.intel.ok)} of ${size(inputs.addresses) + size(inputs.hashes)} indicators.
        Checked ${size(steps.check.ok)} of ${inputs.hosts_total > 0 ? inputs.hosts_total : size(inputs.hosts)} hosts:
        ${steps.judge.status == "succeeded" ? steps.judge.output.verdict : "unknown"}${size(coalesce(steps.judge.output.not_searched, [])) > 0
        ? ", without the files of containers, snaps and snapshots" : ""}.
        Indicators on other hosts: ${size(steps.fleet.output.found.filter(f, size(f.hosts) > 0))},
        on more than ten: ${size(steps.fleet.output.found.filter(f, size(f.hosts) > 10))}.
        Missing or partial answers: ${steps.fleet.output.unknown}.
