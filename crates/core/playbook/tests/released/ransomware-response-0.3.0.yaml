# Isolates and restores encrypted hosts. `cordon demo ransomware` runs it; docs/guides/stories.md lists its settings.
playbook: ransomware-response
version: 8
info: {attack: [T1486], category: malware, impact: 90, tlp: amber, owner: soc, description: Isolates and restores encrypted hosts}
triggers:
  - event: detection_finding                # OCSF class 2004
    when: event.severity_id >= 5 && coalesce(event.finding_info.attacks, []).exists(a, coalesce(a.technique.uid) == "T1486")
    dedupe: {key: "${event.device.hostname}", window: 4h}
inputs:
  hosts: {type: list<host>, from: "${[event.device]}", min: 1, max: 200}
limits: {timeout: 8h, lock: {each: "${inputs.hosts}", on_conflict: drop_item}}   # a host already in an active run is left out
targets:                                    # resolved and frozen when the run is planned
  infected:  {hosts: "${inputs.hosts}"}
  connected: {select: "!(agent.id in inputs.hosts) && agent.peers.exists(p, p in inputs.hosts)", allow_empty: true}   # by their last reports
  others:    {select: "!(agent.id in inputs.hosts) && !agent.peers.exists(p, p in inputs.hosts)", allow_empty: true}  # scanned only if an infected host names them
steps:                                      # steps without `needs` start at the same moment
  incident:
    do: incident.open
    with: {title: "Ransomware on ${size(inputs.hosts)} host(s)", category: ransomware, severity: critical, finding: "${event}"}
  isolate:                                  # one task per host, each with its own idempotency key
    targets: infected
    do: host.isolate
    with:                                   # the host is restored while it is isolated
      mode: network
      allow: '${["coordinator", "dns"] + (has(config.backup_server) ? [config.backup_server] : [])}'
      ttl: 24h
    strategy: {max_parallel: 50, fail_when: "ok + failed + unknown == total && failed + unknown > total / 2"}
    retry: {max: 5, initial: 2s, factor: 2, max_delay: 60s, when: 'error.code in ["unreachable", "busy"]'}
    timeout: {attempt: 30s, total: 10m, heartbeat: 10s}
    gate:                                   # only critical hosts wait, the others are isolated at once
      when: has(target.labels.criticality) && target.labels.criticality.lowerAscii() == "critical"
      approve: {roles: [incident-commander, approver], quorum: 2, expires: 10m, on_expiry: escalate, escalate_to: [ciso], not: requester}
    compensate: {do: host.release, with: {reason: "rollback of ${run.id}"}}
    on_failure: continue                    # `isolated` fails the run, after all other containment
  block_upstream:                           # fallback for hosts whose agent did not answer
    needs: [isolate.done]
    when: has(config.switch)
    foreach: {in: "steps.isolate.failed + steps.isolate.unknown", as: host, max_parallel: 5}
    do: http.call
    with: {connection: "${config.switch}", method: PUT, path: "/v1/quarantine/${host.target.id}"}
    compensate: {do: http.call, with: {connection: "${config.switch}", method: DELETE, path: "/v1/quarantine/${host.target.id}"}}
    on_failure: continue
  scan:
    targets: connected
    do: host.scan
    with: &scan {yara: "ruleset://ransomware", paths: "${config.data_paths}", max_cpu: 30%}
    strategy: &each_host {max_parallel: 100, fail_when: "ok == 0 && failed > 0"}
    timeout: &scan_time {queue: 1m, attempt: 30m, heartbeat: 30s}
    on_failure: continue
  sockets:                                  # the hosts' reports are up to ten minutes old
    targets: infected
    do: host.query
    with: {table: sockets, equals: {protocol: [tcp, udp]}}
    timeout: {total: 1m}
    on_failure: continue
  peers:                                    # without its own addresses: many hosts have the same bridge for containers
    needs: [sockets.done]
    decide:
      - else:
          addresses: >-
            ${steps.sockets.ok.map(t, [t.output.rows.map(r, coalesce(r.address)).distinct()]
            .map(own, t.output.rows.map(r, coalesce(r.remote_address, "")).distinct().filter(a, a != "" && !(a in own)))[0]).flatten().distinct()}
  scan_peers:
    needs: [peers]
    targets: others
    when: coalesce(target.facts.addresses, []).exists(a, a in steps.peers.output.addresses)
    do: host.scan
    with: *scan
    strategy: *each_host
    timeout: *scan_time
    on_failure: continue
  cut:                                      # apart from `peers`, because an isolation may wait for people
    needs: [isolate.done, peers]
    when: steps.isolate.ok.exists(t, has(t.output.cut))
    decide:
      - else:
          addresses: >-
            ${steps.isolate.ok.map(t, coalesce(t.output.cut.connections, [])).flatten().map(r, coalesce(r.remote_address, "")).distinct()
            .filter(a, !(a in steps.peers.output.addresses))}
  scan_cut:
    needs: [cut]
    targets: others
    when: coalesce(target.facts.addresses, []).exists(a, a in steps.cut.output.addresses)
    do: host.scan
    with: *scan
    strategy: *each_host
    timeout: *scan_time
    on_failure: continue
  collect:
    targets: infected
    needs: [isolate.done]
    do: host.collect
    with: {roots: "${config.data_paths}", files: ["**/*README*.txt", "**/*.locked"], logs: [security], max_bytes: 200MiB, chain_of_custody: true}
    on_failure: continue
  alert:
    needs: [incident]
    notify: {to: &everybody ["webhook:${coalesce(config.pager, 'pagerduty')}", "webhook:${coalesce(config.chat, 'slack')}"], severity: critical, text: "Ransomware on ${size(inputs.hosts)} host(s): ${steps.incident.output.id} (${inputs.hosts.take(10).join(', ')})"}
    retry: {max: 5, initial: 2s}
    on_failure: continue                    # a pager that is down must not stop the restore
  tell_not_isolated:
    needs: [incident, block_upstream.done]
    when: size(steps.isolate.ok) < size(inputs.hosts)
    notify:
      to: *everybody
      severity: critical
      text: >-
        ${steps.incident.output.id}: ${size(inputs.hosts) - size(steps.isolate.ok)} host(s) with ransomware are NOT isolated:
        ${inputs.hosts.filter(h, !steps.isolate.ok.exists(t, t.target.id == h)).take(10).join(", ")}. The switch has cut off ${size(steps.block_upstream.ok)} of them
    retry: {max: 5, initial: 2s}
    on_failure: continue
  spread:                                   # sub-playbook for newly found hosts
    needs: [scan.done, scan_peers.done]
    foreach: {in: "(steps.scan.ok + steps.scan_peers.ok).filter(i, size(i.output.matches) > 0).map(i, i.target.id).chunks(200)", as: found}
    when: (steps.scan.ok + steps.scan_peers.ok).exists(i, size(i.output.matches) > 0)
    playbook: &again {name: ransomware-response, version: 8, max_depth: 3, wait: false}
    with: {hosts: "${found}"}
    on_failure: continue
  spread_cut:
    needs: [scan_cut.done]
    foreach: {in: "steps.scan_cut.ok.filter(i, size(i.output.matches) > 0).map(i, i.target.id).chunks(200)", as: found}
    when: steps.scan_cut.ok.exists(i, size(i.output.matches) > 0)
    playbook: *again
    with: {hosts: "${found}"}
    on_failure: continue
  gaps:
    needs: [spread.done, spread_cut.done]
    decide:
      - else:
          list: >-
            ${(steps.spread.failed + steps.spread_cut.failed).map(t, "no run began for the infected " + t.item.take(10).join(", ") + ", which another run may hold")
            + (steps.sockets.failed + steps.isolate.ok.filter(t, coalesce(t.output.cut.truncated, false)) + steps.sockets.ok.filter(t, t.output.truncated))
            .map(t, "the connections of " + t.target.id + " are not all known")
            + (steps.scan.items + steps.scan_peers.items + steps.scan_cut.items).filter(i, i.status != "skipped" && !i.coverage.complete)
            .map(t, t.target.id + " is not fully scanned")}
  tell_gaps:
    needs: [incident, gaps]
    when: size(steps.gaps.output.list) > 0
    notify:
      to: *everybody
      severity: high
      text: '${steps.incident.output.id}, spread: ${steps.gaps.output.list.take(10).join("; ")}${size(steps.gaps.output.list) > 10 ? "; and more" : ""}'
    retry: {max: 5, initial: 2s}
    on_failure: continue
  isolated:                                 # nothing is restored while most hosts are not isolated
    needs: [incident, tell_not_isolated.done, tell_gaps.done]
    when: size(steps.isolate.ok) < size(inputs.hosts)
    do: incident.update
    with: {incident: "${steps.incident.output.id}", tasks: ["Isolate the hosts that run ${run.id} could not isolate"]}
    expect: steps.isolate.status == "succeeded"
  choose_restore:
    needs: [collect.done, isolated.done]
    when: has(config.backup_server)
    on_failure: {notify: *everybody}
    ask: {roles: [backup-admin], expires: 4h, text: "When were the files last known to be good?", form: {point: {type: timestamp}, hosts: {type: list<host>, default: "${inputs.hosts}"}}}
  backups:                                  # names the snapshots and their age for the approvers
    needs: [choose_restore]
    targets: infected
    when: target.id in steps.choose_restore.output.hosts
    do: backup.plan
    with: {point: "${steps.choose_restore.output.point}", paths: "${config.data_paths}"}
    retry: &unless_hopeless {max: 2, initial: 1m, when: '!(error.code in ["no_repository", "no_secret", "not_found", "outdated", "changed"])'}
    on_failure: continue                    # `no_backup` fails the run, after the other hosts are restored
  tell_no_backup:
    needs: [incident, backups.done]
    when: &lacks_backup steps.backups.items.exists(t, !(t.status in ["succeeded", "skipped"]))
    notify:
      to: *everybody
      severity: critical
      text: >-
        ${steps.incident.output.id}: ${size(steps.backups.items.filter(t, !(t.status in ["succeeded", "skipped"])))} host(s) are NOT restored.
        ${steps.backups.items.filter(t, !(t.status in ["succeeded", "skipped"])).take(5)
        .map(t, t.target.id + ": " + coalesce(t.error.message, t.status).truncate(300)).join("; ")}
    retry: {max: 5, initial: 2s}
    on_failure: continue
  restore:                                  # it overwrites files, so the cluster's policy asks two approvers
    needs: [backups.done, choose_restore]
    targets: infected
    foreach: {in: "steps.choose_restore.output.hosts", as: host, host: host, max_parallel: 4}
    when: steps.backups.here.status == "succeeded"
    do: backup.restore
    with:
      point: "${steps.choose_restore.output.point}"
      paths: "${config.data_paths}"
      snapshots: "${steps.backups.here.output.snapshots}"
    retry: *unless_hopeless
    timeout: {total: 6h, heartbeat: 5m}
    on_failure: {notify: *everybody}
  no_backup:
    needs: [incident, tell_no_backup.done, restore.done]
    when: *lacks_backup
    do: incident.update
    with: {incident: "${steps.incident.output.id}", tasks: ["Restore the hosts for which run ${run.id} found no backup"]}
    expect: steps.backups.items.all(t, t.status in ["succeeded", "skipped"])
finally:
  report: {do: incident.report, with: {incident: "${steps.incident.output.id}", formats: [markdown, html, json]}}
outputs: {incident: "${steps.incident.output.id}", isolated: "${steps.isolate.ok.map(t, t.target.id)}", not_isolated: "${(steps.isolate.failed + steps.isolate.unknown).map(t, t.target.id)}"}
