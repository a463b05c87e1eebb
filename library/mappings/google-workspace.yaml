mapping: google-workspace
summary: Alerts of the alert centre of Google Workspace
rules:
  - when: has(record.alertId) && has(record.type)
    let:
      levels: "{'HIGH': 4, 'MEDIUM': 3, 'LOW': 2}"
      is_closed: coalesce(record.metadata.status, "") == "CLOSED" || coalesce(record.deleted, false)
      is_login: record.type.matches("^Suspicious .*login")
      # Google suspends a user for suspicious activity when it takes the account to be hijacked.
      is_theft: record.type in ["Leaked password", "User suspended (suspicious activity)"]
    class: detection_finding
    techniques: 'is_login ? ["T1078.004"] : record.type.matches("(?i)phishing") ? ["T1566"] : []'
    evidences:
      - user: {name: "${coalesce(record.data.email, record.data.actorEmail, record.data.ruleViolationInfo.triggeringUserEmail)}"}
        src_endpoint: {ip: "${coalesce(record.data.loginDetails.ipAddress, record.data.sourceIp)}"}
      - >-
        ${coalesce(record.data.messages, []).take(20).map(m, {"email": {"from": coalesce(record.data.maliciousEntity.fromHeader),
        "to": has(m.recipient) ? [m.recipient] : null, "subject": coalesce(m.subjectText), "message_uid": coalesce(m.messageId)}})}
    event:
      activity_id: "${is_closed ? 3 : 1}"
      time: ${record.createTime}
      start_time: ${record.startTime}
      severity_id: '${is_closed ? 1 : is_theft ? 4 : coalesce(levels[coalesce(record.metadata.severity, "")], 3)}'
      finding_info:
        uid: ${record.alertId}
        title: ${record.type}
        types: '${is_theft ? ["stolen_credential"] : is_login ? ["suspicious_login"] : record.type == "Apps outage" ? ["health"] : null}'
        analytic: {type_id: 1, name: "${record.type}"}
        modified_time: ${record.updateTime}
        src_url: ${record.securityInvestigationToolLink}
      metadata: {product: {name: Google Workspace}}
      unmapped: '${size(toJson(record)) > 40000 ? record.merge({"data": null}) : record}'

examples:
  - name: a suspicious login
    origin: model-written after Google's discovery document
    input: |
      {"alertId":"a1","createTime":"2026-03-02T09:00:00Z","type":"Suspicious login","source":"Google identity","metadata":{"severity":"HIGH"},
       "data":{"email":"user@corp.example","loginDetails":{"ipAddress":"203.0.113.9"}}}
    events: [{severity_id: 4, finding_info: {types: [suspicious_login]}, evidences: [{user: {name: user@corp.example}, src_endpoint: {ip: 203.0.113.9}}]}]
  - name: a rule against data loss names its user
    origin: model-written
    input: |
      {"alertId":"a2","type":"Data Loss Prevention","data":{"ruleViolationInfo":{"triggeringUserEmail":"user@corp.example"}}}
    events: [{evidences: [{user: {name: user@corp.example}}]}]
  - name: an outage is no attack
    origin: model-written
    input: |
      {"alertId":"a3","type":"Apps outage"}
    events: [{finding_info: {types: [health]}}]
  - name: a password has leaked
    origin: model-written
    input: {alertId: a4, type: Leaked password, data: {email: user@corp.example}}
    events: [{severity_id: 4, finding_info: {types: [stolen_credential]}, evidences: [{user: {name: user@corp.example}}]}]
