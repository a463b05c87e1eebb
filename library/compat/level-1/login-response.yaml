# Responds to an address that guesses passwords. `cordon demo logins` runs it; docs/guides/stories.md lists its settings.
playbook: login-response
version: 4
info: {attack: [T1110], category: credential_access, impact: 30, owner: soc, description: Blocks an address that guesses passwords}
triggers:
  - threshold: {event: authentication, when: event.activity_id == 1 && event.status_id == 2, by: event.src_endpoint.ip, at_least: 10, within: 5m}   # OCSF class 3002
    dedupe: {key: "${group.key}", window: 15m}   # as long as `watch` lasts, so that an attack that goes on is watched again
  - threshold: {event: authentication, when: event.activity_id == 1 && event.status_id == 2, by: event.src_endpoint.ip, at_least: 50, within: 6h}
    dedupe: {key: "${group.key}", window: 1h}
  - threshold:                              # the same for products that raise an alert for each failure, as Wazuh does
      event: detection_finding
      when: &failure >-
        coalesce(event.evidences[0].src_endpoint.ip) != null && coalesce(event.activity_id, 1) == 1
        && (coalesce(event.finding_info.types, []).exists(t, t in ["authentication_failed", "win_authentication_failed", "invalid_login"])
        || coalesce(event.finding_info.attacks, []).exists(a, coalesce(a.technique.uid) == "T1110"))
      by: event.evidences[0].src_endpoint.ip
      at_least: 10
      within: 5m
    dedupe: {key: "${group.key}", window: 15m}
  - threshold: {event: detection_finding, when: *failure, by: "event.evidences[0].src_endpoint.ip", at_least: 50, within: 6h}
    dedupe: {key: "${group.key}", window: 1h}
  - event: detection_finding                # a product has counted the failures itself
    when: >-
      coalesce(event.severity_id, 0) >= 3 && coalesce(event.evidences, []).exists(e, has(e.src_endpoint.ip))
      && ("authentication_failures" in coalesce(event.finding_info.types, []) || !("authentication_failed" in coalesce(event.finding_info.types, []))
      && coalesce(event.finding_info.attacks, []).exists(a, coalesce(a.technique.uid) == "T1110"))
    dedupe: {key: "${event.evidences.filter(e, has(e.src_endpoint.ip))[0].src_endpoint.ip}", window: 1h}
inputs:
  ip: {type: ip, from: "${has(group.key) ? group.key : event.evidences.filter(e, has(e.src_endpoint.ip))[0].src_endpoint.ip}"}
  users:
    type: list<string>
    from: ${coalesce(group.events, [event]).map(e, coalesce(e.evidences, []) + [e]).flatten().filter(e, has(e.user.name)).map(e, e.user.name)}
    distinct: true
limits: {timeout: 2h}
targets:                                    # each setting lists ids of hosts, labels as KEY=VALUE, or * for all
  gateways:
    select: >-
      [coalesce(config.gateways, "role=gateway")].flatten().exists(h, !h.contains("=") ? h == "*" || agent.id.lowerAscii() == h.lowerAscii()
      : h.split("=")[0] in agent.labels && agent.labels[h.split("=")[0]].lowerAscii() == h.substring(size(h.split("=")[0]) + 1).lowerAscii())
  servers:
    allow_empty: true
    select: >-
      [coalesce(config.ssh_servers, "role=ssh-server")].flatten().exists(h, !h.contains("=") ? h == "*" || agent.id.lowerAscii() == h.lowerAscii()
      : h.split("=")[0] in agent.labels && agent.labels[h.split("=")[0]].lowerAscii() == h.substring(size(h.split("=")[0]) + 1).lowerAscii())
steps:
  intel:
    when: has(config.intel_providers)
    do: intel.lookup
    with: {type: ip, value: "${inputs.ip}", providers: "${config.intel_providers}", cache: 15m}
    retry: {max: 4, initial: 2s, factor: 2, jitter: true}
    timeout: {attempt: 10s, total: 2m}
    on_failure: continue                    # the response goes on without a reputation
  earlier_logins:
    do: events.search
    with: &successes
      class: &class '${coalesce(group.events[0].class_uid, event.class_uid) == 2004 ? "detection_finding" : "authentication"}'
      where: &success >-                    # Wazuh's rule 40112 takes the place of a success that follows failures
        event.class_uid == 3002 && event.activity_id == 1 && event.status_id == 1 && event.src_endpoint.ip == inputs.ip
        || event.class_uid == 2004 && coalesce(event.evidences[0].src_endpoint.ip) == inputs.ip
        && ("authentication_success" in coalesce(event.finding_info.types, []) || coalesce(event.finding_info.analytic.uid) == "40112")
      within: 1h
    retry: {max: 3, initial: 1s}
    on_failure: continue                    # `logins` searches again
  assets: {do: inventory.find, with: {ip: "${inputs.ip}"}}
  seen:
    needs: [earlier_logins.done]
    decide:
      - else:
          class: *class
          login: ${size(coalesce(steps.earlier_logins.output.events, [])) > 0}
          persistent: '${has(group.count) ? group.count >= 50 : has(event.finding_info)}'
          addresses: ${size(coalesce(event.evidences, []).filter(e, has(e.src_endpoint.ip)).map(e, e.src_endpoint.ip).distinct())}
  triage:
    needs: [intel.done, seen, assets]
    decide:
      - {when: steps.seen.output.login, set: {action: escalate, why: login succeeded after failures}}
      - {when: 'coalesce(steps.intel.output.allowed, false) && steps.seen.output.persistent', set: {action: escalate, why: persistent guessing from the allow list}}
      - {when: has(steps.intel.output.allowed) && steps.intel.output.allowed, set: {action: watch, why: on the allow list}}
      - {when: size(steps.assets.output.hosts) > 0, set: {action: escalate, why: source is one of our hosts}}
      - {when: 'steps.intel.status == "succeeded" && steps.intel.output.score >= 75', set: {action: block, why: known bad address}}
      - {when: steps.seen.output.addresses > 1, set: {action: escalate, why: the alert names several addresses}}
      - {when: size(inputs.users) >= 8, set: {action: block, why: password spraying}}
      - {when: steps.seen.output.persistent, set: {action: block, why: persistent guessing}}
      - {when: steps.intel.status == "skipped", set: {action: watch, why: "below thresholds, and no provider was asked"}}
      - {when: has(steps.intel.output.complete) && steps.intel.output.complete, set: {action: watch, why: below thresholds}}
      - {else: {action: escalate, why: reputation unknown}}
  block:
    needs: [triage]
    when: steps.triage.output.action == "block"
    targets: gateways
    do: net.block
    with: {address: "${inputs.ip}", ttl: '${coalesce(config.block_ttl, "24h")}', reason: "${steps.triage.output.why}"}
    retry: {max: 3, initial: 1s}
    timeout: {queue: 1m}
    gate: &partner
      when: >-
        has(config.partner_addresses) && [config.partner_addresses].flatten()
        .exists(p, (p.contains("/") ? p : p + (p.contains(":") ? "/128" : "/32")).containsIP(inputs.ip))
      approve: {roles: [network-oncall, approver], expires: 15m, on_expiry: reject}
    on_failure: continue                    # a login must still be noticed
  tell_block_failed:
    needs: [block.done]
    when: '!(steps.block.status in ["succeeded", "skipped"])'
    notify:
      to: &pager ["webhook:${coalesce(config.pager, 'pagerduty')}"]
      severity: high
      text: >-
        Step block failed: ${inputs.ip} guesses passwords, and is NOT blocked on
        ${steps.block.items.filter(t, t.status != "succeeded").map(t, t.target.id).take(10).join(", ")}
    retry: {max: 5, initial: 2s}
    on_failure: continue
  tell_on_call:
    needs: [block]
    notify:
      to: *pager
      severity: low
      text: |-
        Blocked ${inputs.ip}: ${steps.triage.output.why}
        The block lasts ${coalesce(config.block_ttl, "24h")}. To end it sooner, run `cordon lift block HOST ${inputs.ip}` for each host that `cordon active` names.
    retry: {max: 5, initial: 2s}
    on_failure: continue
  verify_block:                             # attempts that were under way get ten seconds to reach the log
    needs: [block]
    delay: 20s
    do: events.search
    with:
      class: *class
      where: >-
        event.class_uid == 3002 && event.src_endpoint.ip == inputs.ip || event.class_uid == 2004
        && coalesce(event.evidences[0].src_endpoint.ip) == inputs.ip && "authentication_failed" in coalesce(event.finding_info.types, [])
      within: 10s
    expect: size(output.events) == 0        # a failed expectation fails the step
    on_failure: continue
  tell_unverified:
    needs: [verify_block.failed]
    notify: {to: *pager, severity: high, text: "Step verify_block failed: the block may not stop ${inputs.ip}"}
    retry: {max: 5, initial: 2s}
    on_failure: continue
  early_incident:                           # people decide about the address while it is watched
    needs: [triage]
    when: steps.triage.output.action == "escalate" && !steps.seen.output.login
    do: incident.open
    with: {title: "Failed logins from ${inputs.ip}: ${steps.triage.output.why}", category: credential_access, severity: high, dedupe_key: "${inputs.ip}"}
  early_page: {needs: [early_incident], notify: {to: *pager, severity: high, text: "${steps.early_incident.output.id}, ${steps.triage.output.why}: ${inputs.ip}, ${size(inputs.users)} user(s): ${inputs.users.take(5).map(u, u.truncate(64)).join(', ')}"}, retry: {max: 5, initial: 2s}, on_failure: continue}
  watch:                                    # the right password may come after the tenth wrong one
    needs: [triage]
    when: steps.triage.output.action != "block" && !steps.seen.output.login && steps.seen.output.class == "authentication"
    wait_event: {event: authentication, when: event.activity_id == 1 && event.status_id == 1 && event.src_endpoint.ip == inputs.ip, expires: 15m}
    on_failure: continue                    # nobody logged in
  watch_alerts:
    needs: [triage]
    when: steps.triage.output.action != "block" && !steps.seen.output.login && steps.seen.output.class == "detection_finding"
    wait_event: {event: detection_finding, when: *success, expires: 15m}
    on_failure: continue
  logins:                                   # also finds a login just before the block or the watch began
    needs: [triage, verify_block.done, watch.done, watch_alerts.done]
    do: events.search
    with: *successes
    retry: {max: 3, initial: 1s}
    on_failure: {notify: *pager}
  verdict:
    needs: [logins]
    decide:
      - {when: size(steps.logins.output.events) > 0, set: {action: escalate, why: login succeeded after failures}}
      - {else: {action: "${steps.triage.output.action}", why: "${steps.triage.output.why}"}}
  incident:
    needs: [verdict]
    when: size(steps.logins.output.events) > 0
    do: incident.open
    with: {title: "Failed logins from ${inputs.ip}: ${steps.verdict.output.why}", category: credential_access, severity: high, dedupe_key: "${inputs.ip}"}
  entered:                                  # a log source sets `device.uid` to the id of the host that sent the line
    needs: [verdict]
    when: size(steps.logins.output.events) > 0
    decide:
      - else:
          logins: >-
            ${steps.logins.output.events.map(e, coalesce(e.user.name, e.evidences[0].user.name, "an unknown user").truncate(64) + " on "
            + coalesce(e.device.uid, e.device.hostname, "an unknown host").truncate(64)).distinct()}
          spared: ${size(steps.assets.output.hosts) > 0 || coalesce(steps.intel.output.allowed, false)}
  page:
    needs: [incident, entered]
    notify:
      to: *pager
      severity: high
      text: >-
        ${steps.incident.output.id}, ${steps.verdict.output.why}: ${inputs.ip} got in as
        ${steps.entered.output.logins.take(10).join(", ")}${size(steps.entered.output.logins) > 10 ? " and more" : ""}${steps.entered.output.spared
        ? ". The address is ours or on the allow list, so it is not blocked now" : ""}
    retry: {max: 5, initial: 2s}
    on_failure: continue
  block_intruder:                           # it does not wait for the approvers of `end_sessions`
    needs: [entered]
    when: steps.triage.output.action != "block" && !steps.entered.output.spared
    targets: gateways
    do: net.block
    with: {address: "${inputs.ip}", ttl: '${coalesce(config.block_ttl, "24h")}', reason: "${steps.verdict.output.why}"}
    retry: {max: 3, initial: 1s}
    timeout: {queue: 1m}
    gate: *partner
    on_failure: continue                    # the sessions must still end
  tell_not_blocked:
    needs: [block_intruder.done, entered]
    when: '!(steps.block_intruder.status in ["succeeded", "skipped"])'
    notify: {to: *pager, severity: high, text: "${inputs.ip} got in, and is NOT blocked on every gateway"}
    retry: {max: 5, initial: 2s}
    on_failure: continue
  servers:                                  # a login on another host must not keep the sessions on these open
    needs: [entered]
    targets: servers
    when: 'steps.logins.output.events.exists(e, has(e.device.uid) && e.device.uid == target.id || has(e.device.hostname) && e.device.hostname == target.id)'
    do: host.info
    timeout: {total: 10s}
    on_failure: continue
  sessions:
    needs: [entered, servers.done]
    decide:
      - else:
          all: >-
            ${steps.logins.output.events.map(e, {"user": coalesce(e.user.name, e.evidences[0].user.name), "hosts": (steps.servers.ok + steps.servers.failed)
            .filter(t, has(e.device.uid) && e.device.uid == t.target.id || (coalesce(e.device.hostname, "").lowerAscii() + ".").startsWith(t.target.id + "."))
            .map(t, t.target.id)}).distinct()}
  end_sessions:
    needs: [incident, sessions]
    targets: servers
    foreach: {in: "steps.sessions.output.all.filter(s, size(s.hosts) == 1 && has(s.user))", as: login, host: "login.hosts[0]"}
    do: identity.revoke_sessions
    with: {user: "${login.user}"}
    gate: {approve: {roles: [identity-admin, approver], quorum: 2, expires: 15m, on_expiry: reject}}
    timeout: {queue: 5m}
    on_failure: continue
  tell_not_ended:
    needs: [end_sessions.done, sessions]
    when: size(steps.end_sessions.ok) < size(steps.sessions.output.all)
    notify: {to: *pager, severity: high, text: "${inputs.ip} got in, and NOT all sessions are ended: ${steps.entered.output.logins.take(10).join(', ')}"}
    retry: {max: 5, initial: 2s}
    on_failure: continue
  contained:                                # a failed run begins no more steps, so only this last one fails it
    needs: [tell_block_failed.done, tell_unverified.done, tell_not_blocked.done, tell_not_ended.done]
    when: '[steps.tell_block_failed.status, steps.tell_unverified.status, steps.tell_not_ended.status].exists(s, s != "skipped")'
    do: incident.open
    with: {title: "Failed logins from ${inputs.ip}: not contained", category: credential_access, severity: high, dedupe_key: "${inputs.ip}", tasks: ["Finish the containment of ${inputs.ip} by hand"]}
    expect: '[steps.tell_block_failed.status, steps.tell_unverified.status, steps.tell_not_ended.status].all(s, s == "skipped")'
finally:
  changes:                                  # new keys, accounts and jobs let the intruder come back; no containment waits for it
    targets: servers
    when: size(steps.servers.ok + steps.servers.failed) > 0
    foreach: {in: "(steps.servers.ok + steps.servers.failed).map(t, t.target.id)", as: server, host: server}
    do: host.query
    with: {table: startup, changed_since: 2h, equals: {entry: [1]}}
    strategy: {fail_when: failed + unknown == total}
    timeout: {total: 2m}
    on_failure: continue
  review:
    when: >-
      steps.incident.status == "succeeded" && (steps.changes.ok.exists(i, size(i.output.rows) > 0)
      || steps.changes.items.exists(i, !false))
    do: incident.update
    with:
      incident: ${steps.incident.output.id}
      tasks: ["Look for a way back in. Startup files of the entered servers have changed, or were not read: cordon results ${run.id} --step changes"]
  early_report: {do: incident.report, when: 'steps.early_incident.status == "succeeded" && steps.incident.status != "succeeded"', with: {incident: "${steps.early_incident.output.id}"}}
  report: {do: incident.report, when: 'steps.incident.status == "succeeded"', with: {incident: "${steps.incident.output.id}"}}
outputs: {action: "${steps.verdict.output.action}", why: "${steps.verdict.output.why}"}
