mapping: okta
summary: The security events in Okta's System Log, alone or from an event hook. Other events are ignored
each: coalesce(record.data.events, [record])
let:
  levels: >-
    {'user.account.report_suspicious_activity_by_enduser': 4, 'security.breached_credential.detected': 4, 'user.session.impersonation.initiate': 4,
    'user.risk.detect': 3, 'security.session.detect_client_roaming': 3, 'security.attack.start': 3, 'security.threat.detected': 2}
rules:
  - {when: has(item.eventType) && !(item.eventType in levels), ignore: true}
  - when: has(item.eventType) && has(item.uuid)
    let:
      users: (coalesce(item.target, []) + [coalesce(item.actor, {})]).filter(one, coalesce(one.type, "") == "User")
      # The address of a report is that of the user who makes it.
      is_report: item.eventType.endsWith("_by_enduser")
      risk: coalesce(item.debugContext.debugData.risk, "")
      # Okta also logs a risk that has fallen.
      is_low_risk: item.eventType == "user.risk.detect" && risk.contains("level=LOW")
    class: detection_finding
    evidences:
      - user: {name: "${coalesce(users[0].alternateId)}"}
        src_endpoint: {ip: "${is_report ? coalesce(item.debugContext.debugData.suspiciousActivityEventIp) : coalesce(item.client.ipAddress)}"}
    event:
      activity_id: 1
      time: ${item.published}
      severity_id: '${risk.contains("level=HIGH") ? 4 : is_low_risk ? 1 : levels[item.eventType]}'
      finding_info:
        uid: ${item.uuid}
        title: ${coalesce(item.displayMessage, item.eventType)}
        types: '${item.eventType == "security.session.detect_client_roaming" ? ["suspicious_login"] : null}'
        analytic: {type_id: 1, uid: "${item.eventType}"}
      metadata: {product: {name: Okta}}
      unmapped: ${item}

examples:
  - name: a user reports a login
    origin: model-written from memory of Okta's System Log
    input: |
      {"uuid":"e1","published":"2026-03-02T09:00:00.000Z","eventType":"user.account.report_suspicious_activity_by_enduser",
       "actor":{"type":"User","alternateId":"user@corp.example"},"client":{"ipAddress":"192.0.2.1"},"debugContext":{"debugData":{"suspiciousActivityEventIp":"203.0.113.9"}}}
    events: [{severity_id: 4, evidences: [{user: {name: user@corp.example}, src_endpoint: {ip: 203.0.113.9}}]}]
  - name: a user's risk falls
    origin: model-written
    input: |
      {"uuid":"e2","eventType":"user.risk.detect","debugContext":{"debugData":{"risk":"{previousLevel=HIGH, level=LOW}"}}}
    events: [{severity_id: 1}]
