mapping: okta
summary: The security events in Okta's System Log, alone or from an event hook. Other events are ignored
each: coalesce(record.data.events, [record])
let:
  levels: >-
    {'user.account.report_suspicious_activity_by_enduser': 4, 'security.breached_credential.detected': 4, 'user.session.impersonation.initiate': 4,
    'user.risk.detect': 3, 'security.session.detect_client_roaming': 3, 'security.attack.start': 3, 'security.threat.detected': 2}
  # What an intruder adds to keep an account, each with its technique. Employees do the same each day, so these are low.
  additions: "{'user.mfa.factor.activate': 'T1098.005', 'system.api_token.create': 'T1098.001', 'user.account.privilege.grant': 'T1098.003'}"
  is_addition: coalesce(item.eventType, "") in additions && coalesce(item.outcome.result, "SUCCESS") == "SUCCESS"
rules:
  - {when: has(item.eventType) && !(item.eventType in levels) && !is_addition, ignore: true}
  - when: has(item.eventType) && has(item.uuid)
    let:
      users: (coalesce(item.target, []) + [coalesce(item.actor, {})]).filter(one, coalesce(one.type, "") == "User")
      is_report: item.eventType.endsWith("_by_enduser")
      risk: coalesce(item.debugContext.debugData.risk, "")
      # Okta also logs a risk that has fallen.
      is_low_risk: item.eventType == "user.risk.detect" && risk.contains("level=LOW")
      is_theft: is_report || item.eventType == "security.breached_credential.detected"
      # ThreatInsight judges an address, which may try any names.
      is_about_address: item.eventType in ["security.attack.start", "security.threat.detected"]
    class: detection_finding
    techniques: "is_addition ? [additions[item.eventType]] : []"
    evidences:
      - user: {name: "${coalesce(users[0].alternateId)}"}
        # The client of a report is the user who makes it. A breached password is also noticed when its owner signs in.
        src_endpoint: {ip: "${is_theft ? coalesce(item.debugContext.debugData.suspiciousActivityEventIp) : coalesce(item.client.ipAddress)}"}
      # The admin who has changed another user's account.
      - user: {name: "${is_addition ? coalesce(users.map(one, coalesce(one.alternateId)).distinct()[1]) : null}"}
    event:
      activity_id: 1
      time: ${item.published}
      severity_id: '${is_addition ? 2 : risk.contains("level=HIGH") ? 4 : is_low_risk ? 1 : levels[item.eventType]}'
      finding_info:
        uid: ${item.uuid}
        title: ${coalesce(item.displayMessage, item.eventType)}
        types: >-
          ${is_theft ? ["stolen_credential"] : item.eventType == "security.session.detect_client_roaming" ? ["suspicious_login"]
          : is_about_address ? null : ["account_activity"]}
        analytic: {type_id: 1, uid: "${item.eventType}"}
      metadata: {product: {name: Okta}}
      unmapped: ${item}

examples:
  - name: a user reports a login
    origin: model-written from memory of Okta's System Log
    input: |
      {"uuid":"e1","published":"2026-03-02T09:00:00.000Z","eventType":"user.account.report_suspicious_activity_by_enduser",
       "actor":{"type":"User","alternateId":"user@corp.example"},"client":{"ipAddress":"192.0.2.1"},"debugContext":{"debugData":{"suspiciousActivityEventIp":"203.0.113.9"}}}
    events: [{severity_id: 4, finding_info: {types: [stolen_credential]}, evidences: [{user: {name: user@corp.example}, src_endpoint: {ip: 203.0.113.9}}]}]
  - name: a user's risk falls
    origin: model-written
    input: |
      {"uuid":"e2","eventType":"user.risk.detect","debugContext":{"debugData":{"risk":"{previousLevel=HIGH, level=LOW}"}}}
    events: [{severity_id: 1}]
  - name: the client that uses a breached password may be its owner
    origin: model-written
    input: {uuid: e3, eventType: security.breached_credential.detected, actor: {type: User, alternateId: user}, client: {ipAddress: 192.0.2.1}}
    events: [{finding_info: {types: [stolen_credential]}, evidences: [{user: {name: user}, src_endpoint: null}]}]
  - name: a granted privilege counts, and a factor that was not added does not
    origin: model-written
    input: |
      {"uuid":"e4","eventType":"user.account.privilege.grant","actor":{"type":"User","alternateId":"admin"},"target":[{"type":"User","alternateId":"user"}]}
      {"uuid":"e5","eventType":"user.mfa.factor.activate","outcome":{"result":"FAILURE"}}
    events: [{severity_id: 2, finding_info: {types: [account_activity]}, evidences: [{user: {name: user}}, {user: {name: admin}}]}]
