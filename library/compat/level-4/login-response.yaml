# Responds to an address that guesses passwords. `cordon demo logins` runs it; docs/guides/stories.md lists its settings.
playbook: login-response
version: 5
info: {attack: [T1110], category: credential_access, impact: 30, owner: soc, description: Blocks an address that guesses passwords}
triggers:
  - threshold: &failures {event: authentication, when: event.activity_id == 1 && event.status_id == 2, by: event.src_endpoint.ip, at_least: 10, within: 5m}
    dedupe: &soon {key: "${group.key}", window: 15m}   # as long as `watch` lasts, so that an attack that goes on is watched again
  - threshold: {<<: *failures, at_least: 50, within: 6h}
    dedupe: &later {key: "${group.key}", window: 1h}
  - threshold: &alerts        # the same for products that raise an alert for each failure, as Wazuh does
      event: detection_finding
      when: >-
        coalesce(event.evidences[0].src_endpoint.ip) != null && coalesce(event.activity_id, 1) == 1
        && (alert_types.exists(t, t in ["authentication_failed", "win_authentication_failed", "invalid_login"]) || is_brute_force)
      by: event.evidences[0].src_endpoint.ip
      at_least: 10
      within: 5m
    dedupe: *soon
  - threshold: {<<: *alerts, at_least: 50, within: 6h}
    dedupe: *later
  - event: detection_finding  # a product has counted the failures itself
    when: >-
      coalesce(event.severity_id, 0) >= 3 && size(alert_addresses) > 0
      && ("authentication_failures" in alert_types || !("authentication_failed" in alert_types) && is_brute_force)
    dedupe: {key: "${alert_addresses[0]}", window: 1h}
inputs:
  ip: {type: ip, from: "${has(group.key) ? group.key : alert_addresses[0]}"}
  users:
    type: list<string>
    from: ${coalesce(group.events, [event]).map(e, coalesce(e.evidences, []) + [e]).flatten().map(e, has(e.user.name), e.user.name)}
    distinct: true
limits: {timeout: 2h}
targets:                      # each setting lists ids of hosts, labels as KEY=VALUE, or * for all
  gateways:
    select: >-
      [coalesce(config.gateways, "role=gateway")].flatten().exists(h, !h.contains("=") ? h == "*" || agent.id.lowerAscii() == h.lowerAscii()
      : h.split("=")[0] in agent.labels && agent.labels[h.split("=")[0]].lowerAscii() == h.substring(size(h.split("=")[0]) + 1).lowerAscii())
  servers:
    allow_empty: true
    select: >-
      [coalesce(config.ssh_servers, "role=ssh-server")].flatten().exists(h, !h.contains("=") ? h == "*" || agent.id.lowerAscii() == h.lowerAscii()
      : h.split("=")[0] in agent.labels && agent.labels[h.split("=")[0]].lowerAscii() == h.substring(size(h.split("=")[0]) + 1).lowerAscii())
let:
  # About the alert or the events that started the run.
  alert_types: coalesce(event.finding_info.types, [])
  alert_addresses: coalesce(event.evidences, []).map(e, has(e.src_endpoint.ip), e.src_endpoint.ip)
  is_brute_force: coalesce(event.finding_info.attacks, []).exists(a, coalesce(a.technique.uid) == "T1110")
  is_persistent: 'has(group.count) ? group.count >= 50 : has(event.finding_info)'
  class: 'coalesce(group.events[0].class_uid, event.class_uid) == 2004 ? "detection_finding" : "authentication"'
  # About the address.
  is_allowed: coalesce(steps.intel.output.allowed, false)
  is_ours: size(steps.assets.output.hosts) > 0
  got_in_earlier: size(coalesce(steps.earlier_logins.output.events, [])) > 0
  action: steps.triage.output.action
  block_ttl: coalesce(config.block_ttl, "24h")
  # About its logins. A log source sets `device.uid` to the id of the host that sent the line.
  logins: steps.logins.output.events
  entries: >-
    logins.map(e, coalesce(e.user.name, e.evidences[0].user.name, "an unknown user").truncate(64) + " on "
    + coalesce(e.device.uid, e.device.hostname, "an unknown host").truncate(64)).distinct()
  entered_servers: (steps.servers.ok + steps.servers.failed).hosts()
  sessions: >-
    logins.map(e, {"user": coalesce(e.user.name, e.evidences[0].user.name), "hosts": entered_servers.filter(h,
    coalesce(e.device.uid) == h || (coalesce(e.device.hostname, "").lowerAscii() + ".").startsWith(h + "."))}).distinct()
  is_contained: '[steps.tell_block_failed.status, steps.tell_unverified.status, steps.tell_not_ended.status].all(s, s == "skipped")'
defaults:
  on_hosts: {on_failure: continue}   # a failed block must not keep a login from being noticed, or a session from ending
  notify: {retry: {max: 5, initial: 2s}, on_failure: continue}
steps:
  intel:
    when: has(config.intel_providers)
    do: intel.lookup
    with: {type: ip, value: "${inputs.ip}", providers: "${config.intel_providers}", cache: 15m}
    retry: {max: 4, initial: 2s}
    timeout: {attempt: 10s, total: 2m}
    on_failure: continue      # the response goes on without a reputation
  earlier_logins: &search
    do: events.search
    with:
      class: ${class}
      where: &success >-      # Wazuh's rule 40112 takes the place of a success that follows failures
        event.class_uid == 3002 && event.activity_id == 1 && event.status_id == 1 && event.src_endpoint.ip == inputs.ip
        || event.class_uid == 2004 && coalesce(event.evidences[0].src_endpoint.ip) == inputs.ip
        && ("authentication_success" in coalesce(event.finding_info.types, []) || coalesce(event.finding_info.analytic.uid) == "40112")
      within: 1h
    retry: {max: 3}
    on_failure: continue      # `logins` searches again
  assets: {do: inventory.find, with: {ip: "${inputs.ip}"}}
  triage:
    needs: [intel.done, earlier_logins.done, assets]
    decide:
      - {when: got_in_earlier, set: {action: escalate, why: login succeeded after failures}}
      - {when: is_allowed && is_persistent, set: {action: escalate, why: persistent guessing from the allow list}}
      - {when: is_allowed, set: {action: watch, why: on the allow list}}
      - {when: is_ours, set: {action: escalate, why: source is one of our hosts}}
      - {when: steps.intel.status == "succeeded" && steps.intel.output.score >= 75, set: {action: block, why: known bad address}}
      - {when: size(alert_addresses.distinct()) > 1, set: {action: escalate, why: the alert names several addresses}}
      - {when: size(inputs.users) >= 8, set: {action: block, why: password spraying}}
      - {when: is_persistent, set: {action: block, why: persistent guessing}}
      - {when: steps.intel.status == "skipped", set: {action: watch, why: "below thresholds, and no provider was asked"}}
      - {when: steps.intel.coverage.complete, set: {action: watch, why: below thresholds}}
      - else: {action: escalate, why: reputation unknown}
  block: &block
    needs: [triage]
    when: action == "block"
    targets: gateways
    do: net.block
    with: {address: "${inputs.ip}", ttl: "${block_ttl}", reason: "${steps.triage.output.why}"}
    retry: {max: 3}
    timeout: {queue: 1m}
    gate:
      when: >-
        has(config.partner_addresses) && [config.partner_addresses].flatten()
        .exists(p, (p.contains("/") ? p : p + (p.contains(":") ? "/128" : "/32")).containsIP(inputs.ip))
      approve: {roles: [network-oncall, approver], expires: 15m}
  tell_block_failed:
    needs: [block.done]
    when: '!(steps.block.status in ["succeeded", "skipped"])'
    notify:
      to: &pager ["webhook:${coalesce(config.pager, 'pagerduty')}"]
      severity: high
      text: 'Step block failed: ${inputs.ip} guesses passwords, and is NOT blocked on ${steps.block.missed().take(10).join(", ")}'
  tell_on_call:
    needs: [block]
    notify:
      to: *pager
      severity: low
      text: |-
        Blocked ${inputs.ip}: ${steps.triage.output.why}
        The block lasts ${block_ttl}. To end it sooner, run `cordon lift block HOST ${inputs.ip}` for each host that `cordon active` names.
  verify_block:               # attempts that were under way get ten seconds to reach the log
    needs: [block]
    delay: 20s
    do: events.search
    with:
      class: ${class}
      where: >-
        event.class_uid == 3002 && event.src_endpoint.ip == inputs.ip || event.class_uid == 2004
        && coalesce(event.evidences[0].src_endpoint.ip) == inputs.ip && "authentication_failed" in coalesce(event.finding_info.types, [])
      within: 10s
    expect: size(output.events) == 0
    on_failure: continue
  tell_unverified:
    needs: [verify_block.failed]
    notify: {to: *pager, severity: high, text: "Step verify_block failed: the block may not stop ${inputs.ip}"}
  early_incident:             # people decide about the address while it is watched
    needs: [triage]
    when: &is_unclear action == "escalate" && !got_in_earlier
    do: incident.open
    with: &incident
      {title: "Failed logins from ${inputs.ip}: ${steps.triage.output.why}", category: credential_access, severity: high, dedupe_key: "${inputs.ip}"}
    timeout: {total: 30s}
    on_failure: continue      # no block and no page depends on an incident
  early_page:
    needs: [triage, early_incident.done]
    when: *is_unclear
    notify:
      to: *pager
      severity: high
      text: >-
        ${coalesce(steps.early_incident.output.id, "No incident")}, ${steps.triage.output.why}: ${inputs.ip},
        ${size(inputs.users)} user(s): ${inputs.users.take(5).map(u, u.truncate(64)).join(", ")}
  watch:                      # the right password may come after the tenth wrong one
    needs: [triage]
    when: action != "block" && !got_in_earlier && class == "authentication"
    wait_event: {event: authentication, when: event.activity_id == 1 && event.status_id == 1 && event.src_endpoint.ip == inputs.ip, expires: 15m}
    on_failure: continue      # nobody logged in
  watch_alerts:
    needs: [triage]
    when: action != "block" && !got_in_earlier && class == "detection_finding"
    wait_event: {event: detection_finding, when: *success, expires: 15m}
    on_failure: continue
  logins:                     # also finds a login just before the block or the watch began
    <<: *search
    needs: [triage, verify_block.done, watch.done, watch_alerts.done]
    on_failure: {notify: *pager}
  verdict:
    needs: [logins]
    decide:
      - {when: size(logins) > 0, set: {action: escalate, why: login succeeded after failures}}
      - else: {action: "${action}", why: "${steps.triage.output.why}"}
  incident:
    needs: [verdict]
    when: size(logins) > 0
    do: incident.open
    with: {<<: *incident, title: "Failed logins from ${inputs.ip}: ${steps.verdict.output.why}"}
    timeout: {total: 30s}
    on_failure: continue
  page:
    needs: [verdict, incident.done]
    when: size(logins) > 0
    notify:
      to: *pager
      severity: high
      text: >-
        ${coalesce(steps.incident.output.id, "No incident")}, ${steps.verdict.output.why}: ${inputs.ip} got in as
        ${entries.take(10).join(", ")}${size(entries) > 10 ? " and more" : ""}${is_ours || is_allowed
        ? ". The address is ours or on the allow list, so it is not blocked now" : ""}
  block_intruder:             # it does not wait for the approvers of `end_sessions`
    <<: *block
    needs: [verdict]
    when: size(logins) > 0 && action != "block" && !is_ours && !is_allowed
    with: {address: "${inputs.ip}", ttl: "${block_ttl}", reason: "${steps.verdict.output.why}"}
  tell_not_blocked:
    needs: [block_intruder.done]
    when: '!(steps.block_intruder.status in ["succeeded", "skipped"])'
    notify: {to: *pager, severity: high, text: "${inputs.ip} got in, and is NOT blocked on every gateway"}
  servers:                    # finds out which of our servers were entered
    needs: [verdict]
    targets: servers
    when: logins.exists(e, has(e.device.uid) && e.device.uid == target.id || has(e.device.hostname) && e.device.hostname == target.id)
    do: host.info
    timeout: {total: 10s}
  end_sessions:
    needs: [verdict, servers.done]
    when: size(logins) > 0
    targets: servers
    foreach: {in: "sessions.filter(s, size(s.hosts) == 1 && has(s.user))", as: login, host: "login.hosts[0]"}
    do: identity.revoke_sessions
    with: {user: "${login.user}"}
    gate: {approve: {roles: [identity-admin, approver], quorum: 2, expires: 15m}}
    timeout: {queue: 5m}
  tell_not_ended:
    needs: [verdict, end_sessions.done]
    when: size(steps.end_sessions.ok) < size(sessions)
    notify: {to: *pager, severity: high, text: "${inputs.ip} got in, and NOT all sessions are ended: ${entries.take(10).join(', ')}"}
  contained:                  # a failed run begins no more steps, so only this last one fails it
    needs: [page.done, tell_block_failed.done, tell_unverified.done, tell_not_blocked.done, tell_not_ended.done]
    when: "!is_contained"
    do: incident.open
    with: {<<: *incident, title: "Failed logins from ${inputs.ip}: not contained", tasks: ["Finish the containment of ${inputs.ip} by hand"]}
    expect: is_contained
finally:
  changes:                    # new keys, accounts and jobs let the intruder come back
    targets: servers
    when: size(entered_servers) > 0
    foreach: {in: entered_servers, as: server, host: server}
    do: host.query
    with: {table: startup, changed_since: 2h, equals: {entry: [1]}}
    strategy: {fail_when: failed + unknown == total}
    timeout: {total: 2m}
  review:
    when: steps.incident.status == "succeeded" && size(steps.changes.all.rows + steps.changes.missed()) > 0
    do: incident.update
    with:
      incident: ${steps.incident.output.id}
      tasks: ["Look for a way back in. Startup files of the entered servers have changed, or were not read: cordon results ${run.id} --step changes"]
  early_report:
    when: steps.early_incident.status == "succeeded" && steps.incident.status != "succeeded"
    do: incident.report
    with: {incident: "${steps.early_incident.output.id}"}
  report: {when: steps.incident.status == "succeeded", do: incident.report, with: {incident: "${steps.incident.output.id}"}}
outputs: {action: "${steps.verdict.output.action}", why: "${steps.verdict.output.why}"}
