mapping: entra-id
summary: Risk detections of Microsoft Entra ID Protection, from Graph; alone or in a page
each: coalesce(record.value, [record])
incomplete: "'@odata.nextLink' in record ? 'the list has further pages: fetch and send them too' : null"
rules:
  - when: has(item.id) && has(item.riskEventType)
    let:
      kind: item.riskEventType
      state: coalesce(item.riskState, "")
      is_closed: state in ["confirmedSafe", "remediated", "dismissed"]
      # A spray is reported only for an account whose password was guessed.
      is_theft: state == "confirmedCompromised" || kind in ["leakedCredentials", "passwordSpray", "adminConfirmedUserCompromised", "userReportedSuspiciousActivity"]
      is_login: coalesce(item.activity, "") == "signin"
      # A risk is a probability, so `high` is not critical. Without the licence P2, the level is `hidden`.
      levels: "{'high': 4, 'medium': 3, 'low': 2, 'none': 1}"
      tags: "{'passwordSpray': 'T1110.003', 'suspiciousInboxForwarding': 'T1114.003', 'mcasSuspiciousInboxManipulationRules': 'T1564.008'}"
      titles: >-
        {'leakedCredentials': 'Leaked credentials', 'adminConfirmedUserCompromised': 'Compromise confirmed by an admin',
        'userReportedSuspiciousActivity': 'Suspicious activity reported by the user'}
    class: detection_finding
    techniques: 'kind in tags ? [tags[kind]] : is_login ? ["T1078.004"] : []'
    evidences:
      - user: {name: "${coalesce(item.userPrincipalName, item.userId)}", uid: "${item.userId}"}
        src_endpoint: {ip: "${item.ipAddress}"}
    event:
      activity_id: "${is_closed ? 3 : 1}"
      time: ${coalesce(item.detectedDateTime, item.activityDateTime)}
      start_time: ${item.activityDateTime}
      severity_id: '${is_closed ? 1 : is_theft ? 4 : coalesce(levels[coalesce(item.riskLevel, "")], 3)}'
      finding_info:
        uid: ${item.id}
        title: '${coalesce(titles[kind], (is_login ? "Risky sign-in (" : "Risky activity (") + kind + ")")}'
        types: ['${is_theft && !is_closed ? "stolen_credential" : is_login ? "suspicious_login" : "account_activity"}']
        analytic: {type_id: 1, uid: "${kind}"}
        modified_time: ${item.lastUpdatedDateTime}
      metadata: {product: {name: Microsoft Entra ID}}
      unmapped: ${item}

examples:
  - name: a risky sign-in is no theft
    origin: model-written after the page "riskDetection resource type" of Microsoft Graph 1.0
    input: |
      {"value":[{"id":"r1","riskEventType":"unlikelyTravel","riskState":"atRisk","riskLevel":"high","activity":"signin",
       "detectedDateTime":"2026-03-02T09:00:00Z","userPrincipalName":"user@corp.example","ipAddress":"203.0.113.9"}]}
    events:
      - time: 1772442000000
        severity_id: 4
        finding_info: {title: Risky sign-in (unlikelyTravel), types: [suspicious_login]}
        evidences: [{user: {name: user@corp.example}, src_endpoint: {ip: 203.0.113.9}}]
  - name: a leak, a spray and a confirmed sign-in are thefts, until they are remediated
    origin: model-written
    input: |
      {"id":"r2","riskEventType":"leakedCredentials","riskState":"atRisk","ipAddress":null}
      {"id":"r4","riskEventType":"passwordSpray","riskState":"atRisk"}
      {"id":"r3","riskEventType":"generic","riskState":"confirmedCompromised","riskLevel":"hidden"}
      {"id":"r2","riskEventType":"leakedCredentials","riskState":"remediated"}
    events:
      - &theft {severity_id: 4, finding_info: {types: [stolen_credential]}}
      - *theft
      - *theft
      - {activity_id: 3, severity_id: 1, finding_info: {types: [account_activity]}}
