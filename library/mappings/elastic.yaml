mapping: elastic
summary: Alerts of Elastic Security 8 and newer, as documents, as search hits or in a list named alerts
expand_dots: true
each: coalesce(record.alerts, record.hits.hits, [record]).map(hit, coalesce(hit._source, hit))
rules:
  - when: has(item.kibana.alert.rule)
    let:
      alert: item.kibana.alert
      closed: coalesce(alert.workflow_status) == 'closed'
      levels: "{'critical': 5, 'high': 4, 'medium': 3, 'low': 2}"
      # Any field can be a list. An alert about several hosts names no device.
      hosts: "[coalesce(item.host.name, item.host.hostname, [])].flatten()"
      severity: coalesce(alert.severity, alert.rule.severity, '')
      level: coalesce(levels[severity.lowerAscii().extract('^\\s*([a-z]+)[\\s.]*$')])
    class: detection_finding
    techniques: >-
      coalesce(alert.rule.threat, []).map(threat, coalesce(threat.technique, [])).flatten()
      .map(t, size(coalesce(t.subtechnique, [])) > 0 ? t.subtechnique : [t]).flatten().map(t, coalesce(t.id))
    event:
      activity_id: "${closed ? 3 : 1}"
      time: "${'@timestamp' in item ? unixMillis(item['@timestamp']) : null}"
      severity_id: "${closed ? 1 : level}"
      severity: "${level == null && severity != '' ? severity : null}"
      risk_score: ${alert.risk_score}
      message: ${alert.reason}
      finding_info:
        uid: "${coalesce(alert.uuid, item._id)}"
        title: ${alert.rule.name}
        desc: ${alert.rule.description}
        src_url: ${alert.url}
        analytic: {type_id: 1, uid: "${coalesce(alert.rule.rule_id, alert.rule.uuid)}"}
      device: {hostname: "${size(hosts) == 1 ? hosts[0] : null}"}
      evidences:
        - src_endpoint: {ip: "${canonical('ip', coalesce(item.source.ip))}"}
          dst_endpoint: {ip: "${canonical('ip', coalesce(item.destination.ip))}"}
          user: {name: "${item.user.name}"}
          process: {name: "${item.process.name}", pid: "${item.process.pid}", cmd_line: "${item.process.command_line}"}
          file:
            path: ${item.file.path}
            hashes: "${has(item.file.hash.sha256) ? [{'algorithm_id': 3, 'value': item.file.hash.sha256}] : null}"
      metadata: {product: {name: Elastic Security}}
      unmapped: {host: "${item.host}", event: "${item.event}", tags: "${alert.rule.tags}", threshold_result: "${alert.threshold_result}"}

examples:
  - name: a search hit with dotted and nested names
    origin: &origin model-written after alerts that users of Elastic have published
    input: |
      {"_source":{"@timestamp":"2026-03-02T09:00:00.250Z","kibana.alert.uuid":"a1","kibana.alert.severity":"critical",
       "kibana.alert.rule.name":"Backups deleted","host.os.type":"linux","host":{"name":"files-1"},"process.name":"rm",
       "kibana.alert.rule.threat":[{"tactic":{"id":"TA0040"}},{"technique":[{"id":"T1490"},{"id":"T1070","subtechnique":[{"id":"T1070.004"}]}]}]}}
    events:
      - time: 1772442000250
        severity_id: 5
        device: {hostname: files-1}
        evidences: [{process: {name: rm}}]
        finding_info: {uid: a1, attacks: [{technique: {uid: T1490}}, {technique: {uid: T1070}, sub_technique: {uid: T1070.004}}]}
  - name: a closed alert about two hosts
    origin: *origin
    input: {alerts: [{kibana: {alert: {severity: high, workflow_status: closed, rule: {name: Sweep}}}, host: {name: [web-1, web-2]}}]}
    events: [{activity_id: 3, severity_id: 1, device: null}]
