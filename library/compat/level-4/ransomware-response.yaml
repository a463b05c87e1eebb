# Isolates and restores encrypted hosts. `cordon demo ransomware` runs it; docs/guides/stories.md lists its settings.
# Each alert starts a run, so that no isolation waits for another. The runs of an outbreak share the rest of their work
# through `dedupe` and `batch`.
playbook: ransomware-response
version: 10
info: {attack: [T1486], category: malware, impact: 90, tlp: amber, owner: soc, description: Isolates and restores encrypted hosts}
triggers:
  - event: detection_finding
    when: >-
      (has(event.severity_id) ? event.severity_id >= 5 : coalesce(event.severity, "").lowerAscii() in ["critical", "fatal"])
      && (coalesce(event.finding_info.attacks, []) + coalesce(event.attacks, [])).exists(a, coalesce(a.technique.uid) == "T1486")
    dedupe: {key: "${event.device.hostname}", window: 4h}
inputs:
  hosts: {type: list<host>, from: "${[has(event.device) ? event.device : event.evidences[0].device]}", min: 1, max: 200}
limits: {timeout: 24h, lock: {each: "${inputs.hosts}", on_conflict: drop_item}}   # a host of another active run is left out
targets:
  infected: {hosts: "${inputs.hosts}"}
let:
  pager: coalesce(config.pager, "pagerduty")
  chat: coalesce(config.chat, "slack")
  incident: coalesce(steps.incident.output.id, "no-incident")
  not_isolated: inputs.hosts.except(steps.isolate.ok.hosts())
  peers: >-                   # without a host's own addresses, because many hosts have the same bridge for containers
    steps.sockets.ok.map(t, t.output.rows.map(r, has(r.remote_address), r.remote_address).distinct()
    .except(t.output.rows.map(r, coalesce(r.address)) + [""])).flatten().distinct()
  cut_peers: >-
    steps.isolate.ok.map(t, coalesce(t.output.cut.connections, [])).flatten().map(r, coalesce(r.remote_address, "")).distinct()
    .except(peers + [""])
  peers_unknown: >-
    (steps.sockets.missed().except(steps.sockets.ok.hosts()) + steps.isolate.ok.filter(t, coalesce(t.output.cut.truncated, false))
    + steps.sockets.ok.filter(t, t.output.truncated)).hosts().map(h, "the connections of " + h + " are not all known")
  scans_failed: (steps.spread.failed + steps.spread_cut.failed).map(t, "peers are not scanned, because " + t.error.message.truncate(300))
  to_restore: inputs.hosts.filter(h, size(steps.choose_restore.output.hosts) == 0 || h in steps.choose_restore.output.hosts)
defaults:
  notify: {retry: {max: 5, initial: 2s}, on_failure: continue}   # a pager that is down must not stop the restore
steps:
  incident:                   # no isolation and no page depends on its success
    do: incident.open
    with: {title: "Ransomware on ${size(inputs.hosts)} host(s)", category: ransomware, dedupe_key: ransomware, severity: critical}
    timeout: {total: 30s}
    on_failure: continue
  isolate:
    targets: infected
    do: host.isolate
    with:                     # the host is restored while it is isolated
      allow: '${["coordinator", "dns"] + (has(config.backup_server) ? [config.backup_server] : [])}'
      ttl: 24h
    strategy: {max_parallel: 50, fail_when: ok + failed + unknown == total && failed + unknown > total / 2}
    retry: {max: 5, initial: 2s, max_delay: 60s, when: 'error.code in ["unreachable", "busy"]'}
    timeout: {attempt: 30s, total: 10m, heartbeat: 10s}
    gate:
      when: coalesce(target.labels.criticality, "").lowerAscii() == "critical"
      approve: {roles: [incident-commander, approver], quorum: 2, expires: 10m, on_expiry: escalate, escalate_to: [ciso], not: requester}
    compensate: {do: host.release, with: {reason: "rollback of ${run.id}"}}
    on_failure: continue      # `isolated` fails the run, after all other containment
  block_upstream:             # for hosts whose agent did not answer
    needs: [isolate.done]
    when: has(config.switch)
    foreach: {in: steps.isolate.failed + steps.isolate.unknown, as: host, max_parallel: 5}
    do: http.call
    with: &switch {connection: "${config.switch}", method: PUT, path: "/v1/quarantine/${host.target.id}"}
    compensate: {do: http.call, with: {<<: *switch, method: DELETE}}
    on_failure: continue
  sockets:                    # `agent.peers` is up to ten minutes old
    targets: infected
    do: host.query
    with: {table: sockets, equals: {protocol: [tcp, udp]}}
    timeout: {total: 1m}
    on_failure: continue
  spread: &spread             # scans the connected hosts, and starts ransomware-response for those that are infected
    needs: [incident.done, sockets.done]
    playbook: {name: "library:ransomware-spread", max_depth: 7}
    batch: 20s
    with: {incident: "${incident}", hosts: "${inputs.hosts}", addresses: "${peers}"}
    on_failure: continue
  spread_cut:                 # the connections that the isolations cut; they may have waited for people
    <<: *spread
    needs: [incident.done, sockets.done, isolate.done]
    when: size(cut_peers) > 0
    with: {incident: "${incident}", hosts: "${inputs.hosts}", addresses: "${cut_peers}"}
  collect:
    needs: [isolate.done]
    targets: infected
    do: host.collect
    with: {roots: "${config.data_paths}", files: ["**/*README*.txt", "**/*.locked"], logs: [security], max_bytes: 200MiB, chain_of_custody: true}
    on_failure: continue
  alert:
    needs: [incident.done]
    dedupe: {key: "${incident}", window: 1h}
    notify:
      to: &everybody ["webhook:${pager}", "webhook:${chat}"]
      severity: critical
      text: "Ransomware on ${size(inputs.hosts)} host(s): ${incident} (${inputs.hosts.take(10).join(', ')})"
  tell_further_hosts: &summary
    needs: [alert.done]
    when: steps.alert.items.exists(t, coalesce(t.error.code) == "duplicate")
    playbook: {name: "library:summary"}
    batch: 2m
    with: {to: ["${pager}", "${chat}"], severity: update, title: "${incident}: ransomware on further hosts", items: "${inputs.hosts}"}
    on_failure: continue
  tell_not_isolated:
    <<: *summary
    needs: [incident.done, block_upstream.done]
    when: size(not_isolated) > 0
    with:
      to: ["${pager}", "${chat}"]
      severity: critical
      title: "${incident}: hosts with ransomware that are NOT isolated"
      items: '${not_isolated.map(h, steps.block_upstream.ok.exists(t, t.item.target.id == h) ? h + " (the switch has cut it off)" : h)}'
  tell_gaps:
    <<: *summary
    needs: [spread.done, spread_cut.done]
    when: size(peers_unknown + scans_failed) > 0
    with: {to: ["${chat}"], severity: high, title: "${incident}: gaps in the search for its spread", items: "${peers_unknown + scans_failed}"}
  isolated:                   # fails the run if most hosts are not isolated
    needs: [tell_further_hosts.done, tell_not_isolated.done, tell_gaps.done]
    when: size(not_isolated) > 0
    do: incident.update
    with: {incident: "${incident}", tasks: ["Isolate the hosts that run ${run.id} could not isolate"]}
    expect: steps.isolate.status == "succeeded"
  choose_restore:
    needs: [incident.done, collect.done]
    when: has(config.backup_server) && steps.isolate.status == "succeeded"
    dedupe: {key: "${incident}", window: 10m}
    ask:
      roles: [backup-admin]
      expires: 4h
      text: "${incident}: when were the files last known to be good? All hosts that wait are restored, also those that were released meanwhile, unless you name some."
      form: {point: {type: timestamp}, hosts: {type: list<host>, default: []}}
    on_failure: continue      # `restored` fails the run, after all other work
  tell_no_answer:
    needs: [choose_restore.failed]
    dedupe: {key: "${incident}", window: 10m}
    notify: {to: *everybody, severity: critical, text: "${incident}: the hosts are NOT restored, because the question was denied or not answered"}
  restore:
    needs: [choose_restore]
    when: size(to_restore) > 0
    playbook: {name: "library:ransomware-restore"}
    batch: 1m
    with: {incident: "${incident}", hosts: "${to_restore}", point: "${steps.choose_restore.output.point}"}
    on_failure: continue
  restored:
    needs: [isolated.done, tell_no_answer.done, restore.done]
    when: steps.choose_restore.status == "failed" || steps.restore.status in ["failed", "unknown"]
    do: incident.update
    with: {incident: "${incident}", tasks: [Restore the hosts that ransomware-response has not restored]}
    expect: steps.restore.status == "succeeded"
finally:
  report: {when: steps.incident.status == "succeeded", do: incident.report, with: {incident: "${incident}", formats: [markdown, html, json]}}
outputs: {incident: "${coalesce(steps.incident.output.id)}", isolated: "${steps.isolate.ok.hosts()}", not_isolated: "${not_isolated}"}
