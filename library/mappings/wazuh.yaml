mapping: wazuh
summary: Alerts of Wazuh 4, as in alerts.json and as its integrator passes them on
rules:
  - when: has(record.rule.level)
    let:
      level: int(record.rule.level)
      # An alert is not about the manager (agent 000) that got it by syslog, nor about the agent that fetched it from a cloud.
      relayed: >-
        coalesce(record.agent.id) == '000' && canonical('ip', coalesce(record.location)) != null || coalesce(record.location) == 'Azure'
        || coalesce(record.data.integration) in ['aws', 'gcp', 'github', 'ms-graph', 'office365']
    class: detection_finding
    techniques: record.rule.mitre.id
    event:
      activity_id: 1
      time: "${has(record.timestamp) ? unixMillis(record.timestamp) : null}"
      severity_id: "${level >= 12 ? 5 : level >= 10 ? 4 : level >= 7 ? 3 : level >= 4 ? 2 : 1}"
      message: ${record.full_log}
      finding_info:
        uid: ${record.id}
        title: ${record.rule.description}
        types: ${record.rule.groups}
        analytic: {type_id: 1, uid: "${has(record.rule.id) ? string(record.rule.id) : null}"}
      device: {hostname: "${relayed ? null : coalesce(record.agent.name)}"}
      evidences:
        - src_endpoint: {ip: "${canonical('ip', coalesce(record.data.srcip, record.data.win.eventdata.ipAddress))}"}
          dst_endpoint: {ip: "${canonical('ip', coalesce(record.data.dstip))}"}
          user: {name: "${coalesce(record.data.dstuser, record.data.srcuser, record.data.win.eventdata.targetUserName)}"}
          process: {cmd_line: "${record.data.win.eventdata.commandLine}"}
          file:
            path: ${record.syscheck.path}
            hashes: "${has(record.syscheck.sha256_after) ? [{'algorithm_id': 3, 'value': record.syscheck.sha256_after}] : null}"
      metadata: {product: {name: Wazuh}}
      unmapped: {agent: "${record.agent}", level: "${level}", location: "${record.location}", data: "${record.data}", syscheck: "${record.syscheck}"}

examples:
  - name: a ransom note
    origin: &origin model-written after alerts that users of Wazuh have published
    input: |
      {"timestamp":"2026-03-02T10:00:00.250+0100","rule":{"level":12,"id":"100210","description":"Ransom note created","groups":["syscheck"],
       "mitre":{"id":["T1486"],"tactic":["Impact"]}},"agent":{"id":"004","name":"files-1","ip":"any"},"id":"1772442000.5120",
       "syscheck":{"path":"/srv/README.txt","event":"added"},"location":"syscheck"}
    events:
      - class_uid: 2004
        time: 1772442000250
        severity_id: 5
        device: {hostname: files-1}
        finding_info: {uid: "1772442000.5120", title: Ransom note created, attacks: [{technique: {uid: T1486}}]}
        evidences: [{file: {path: /srv/README.txt}, src_endpoint: null}]
  - name: a sub-technique names its technique, and relayed syslog does not name the manager
    origin: *origin
    input: |
      {"rule":{"level":10.0,"id":5712,"description":"Brute force","mitre":{"id":["T1110.001"]}},"agent":{"id":"000","name":"manager"},
       "data":{"srcip":"203.0.113.9","dstuser":null,"srcuser":"admin"},"location":"192.0.2.1"}
    events:
      - severity_id: 4
        device: null
        finding_info: {attacks: [{technique: {uid: T1110}, sub_technique: {uid: T1110.001}}]}
        evidences: [{src_endpoint: {ip: 203.0.113.9}, user: {name: admin}}]
  - {name: other JSON is refused, origin: model-written, input: {text: hello}, refused: no rule}
  - name: a cloud's alert is not about the agent that fetched it
    origin: *origin
    input: {rule: {level: 12, description: Files encrypted}, agent: {id: "001", name: collector}, data: {integration: office365}}
    events: [{severity_id: 5, device: null}]
