mapping: elastic
summary: Alerts of Elastic Security 8 and newer, as documents, as search hits or in a list named alerts
expand_dots: true
relayed: true
indexed: true
each: coalesce(record.alerts, [record]).map(hit, coalesce(hit._source, hit))
rules:
  - when: has(item.kibana.alert.rule)
    let:
      alert: item.kibana.alert
      closed: coalesce(alert.workflow_status) == 'closed'
      levels: "{'critical': 5, 'high': 4, 'medium': 3, 'low': 2, 'informational': 1}"
      # Any field can be a list. An alert about several hosts names no device.
      hosts: "[coalesce(item.host.name, item.host.hostname, [])].flatten()"
      addresses: "[coalesce(item.host.ip, [])].flatten().map(ip, canonical('ip', toJson(ip).replace('\"', ''))).filter(ip, ip != null && !ip.matches('^(127[.]|fe80:|::1$)'))"
      # For a sensor, a firewall or a cloud, `host` is often the machine that shipped the record.
      is_relayed: >-
        (has(item.observer.type) || has(item.observer.vendor) || [coalesce(item.event.module, item.event.dataset, '')].flatten().exists(m,
        string(m).matches('^(suricata|zeek|snort|netflow|aws|azure|gcp|o365|okta|github|google_workspace)([.]|$)')))
        && (!has(item.agent.name) || hosts.exists(h, string(h).lowerAscii() == string([item.agent.name].flatten()[0]).lowerAscii()))
      severity: string(coalesce(alert.severity, alert.rule.severity, ''))
      level: coalesce(levels[severity.lowerAscii().extract('^\\s*([a-z]+)[\\s.]*$')])
      rule: "{'type_id': 1, 'uid': coalesce(alert.rule.rule_id, alert.rule.uuid)}"
      # One rule of Elastic passes on all alerts of another product.
      inner_rule: >-
        coalesce(alert.original_event.kind) == 'alert' && has(item.rule.id) ? {'type_id': 1, 'uid': [item.rule.id].flatten().map(id, string(id)).join(',')} : null
    class: detection_finding
    techniques: >-
      (coalesce(alert.rule.threat, []) + [coalesce(item.threat, [])].flatten()).map(threat, [coalesce(threat.tactic.id, threat.tactic.name)]
      + [coalesce(threat.technique, [])].flatten().map(t, size(coalesce(t.subtechnique, [])) > 0 ? t.subtechnique : [t]).flatten().map(t, coalesce(t.id)))
    evidences:
      - src_endpoint: {ip: "${coalesce(item.source.ip, item.client.ip, canonical('ip', coalesce(item.source.address)))}", port: "${item.source.port}"}
        dst_endpoint: {ip: "${coalesce(item.destination.ip, item.server.ip, canonical('ip', coalesce(item.destination.address)))}", port: "${item.destination.port}"}
        user: {name: "${item.user.name}", domain: "${item.user.domain}", uid: "${item.user.id}"}
        process:
          name: ${item.process.name}
          pid: ${item.process.pid}
          cmd_line: "${coalesce(item.process.command_line, has(item.process.args) ? [item.process.args].flatten().map(a, string(a)).join(' ') : null)}"
          file: {path: "${item.process.executable}", hashes: ["${item.process.hash.sha256}", "${item.process.hash.sha1}", "${item.process.hash.md5}"]}
          parent_process: {name: "${item.process.parent.name}", pid: "${item.process.parent.pid}"}
        file: {path: "${item.file.path}", name: "${item.file.name}", hashes: ["${item.file.hash.sha256}", "${item.file.hash.sha1}", "${item.file.hash.md5}"]}
        url: {url_string: "${coalesce(item.url.full, canonical('url', coalesce(item.url.original)))}", hostname: "${item.url.domain}"}
        query: {hostname: "${item.dns.question.name}"}
      - user: {name: "${item.user.target.name}"}
      - file: {path: "${item.dll.path}", hashes: ["${item.dll.hash.sha256}", "${item.dll.hash.sha1}", "${item.dll.hash.md5}"]}
      - device: {hostname: "${size(hosts) > 1 ? hosts : null}"}
      # An alert of a threshold has only the values by which it counted.
      - >-
        ${coalesce(alert.threshold_result.terms, []).map(term, {'source.ip': {'src_endpoint': {'ip': term.value}},
        'destination.ip': {'dst_endpoint': {'ip': term.value}}, 'user.name': {'user': {'name': term.value}}}.merge({'field': term.field})).map(by, coalesce(by[by.field]))}
    event:
      activity_id: "${closed ? 3 : 1}"
      time: ${item['@timestamp']}
      start_time: ${alert.original_time}
      severity_id: "${closed ? 1 : level}"
      severity: "${level == null && severity != '' ? severity : null}"
      risk_score: ${alert.risk_score}
      message: ${alert.reason}
      finding_info:
        uid: "${coalesce(alert.uuid, item._id)}"
        title: ${alert.rule.name}
        desc: ${alert.rule.description}
        src_url: ${alert.url}
        types: "${'vulnerability' in [coalesce(item.event.category, alert.original_event.category)].flatten() ? ['vulnerability'] : null}"
        analytic: "${coalesce(inner_rule, rule)}"
        related_analytics: "${inner_rule == null ? null : [rule]}"
      device:
        hostname: "${size(hosts) == 1 && !is_relayed ? hosts[0] : null}"
        network_interfaces: "${size(hosts) == 1 && !is_relayed && size(addresses) > 0 ? addresses.map(ip, {'ip': ip}) : null}"
      metadata: {product: {name: Elastic Security}}
      # `parameters` repeats the other fields of the rule.
      unmapped: >-
        ${item.merge({'tags': coalesce(alert.rule.tags), 'event_tags': coalesce(item.tags), 'threshold_result': coalesce(alert.threshold_result),
        'kibana': item.kibana.merge({'alert': alert.merge({'reason': null, 'threshold_result': null,
        'rule': alert.rule.merge({'name': null, 'description': null, 'tags': null, 'parameters': null})})})})}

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
  - name: lists of values, the hash of a program, and a sensor
    origin: *origin
    input:
      kibana.alert.rule.name: Many failures
      host.name: sensor-1
      agent.name: sensor-1
      event.module: suricata
      source.ip: [203.0.113.9]
      user.name: [zoe, root]
      process.hash.md5: 0cc175b9c0f1b6a831c399e269772661
      kibana.alert.threshold_result.terms: [{field: destination.ip, value: 192.0.2.7}, {field: other, value: x}]
    events:
      - device: null
        evidences:
          - {src_endpoint: {ip: 203.0.113.9}, user: null, process: {file: {hashes: [{algorithm_id: 1}]}}}
          - dst_endpoint: {ip: 192.0.2.7}
          - user: {name: zoe}
          - user: {name: root}
  - name: a search with more hits than it returns
    origin: model-written
    input: {hits: {total: {value: 11}, hits: [{_source: {kibana.alert.rule.name: Miner}}]}}
    events: [{metadata: {debug: ["the search has further hits: fetch and send them too"]}}]
  - name: a search without hits that timed out
    origin: model-written
    input: {timed_out: true, hits: {total: 0, hits: []}}
    refused: failed in part
  - name: the other fields for a command line, an address and a link
    origin: model-written
    input:
      kibana.alert.rule.name: Download
      process.args: [curl, -O]
      destination.address: 203.0.113.9
      url: {original: "https://evil.example/a", domain: evil.example}
    events: [{evidences: [{process: {cmd_line: curl -O}, dst_endpoint: {ip: 203.0.113.9}, url: {url_string: "https://evil.example/a"}}]}]
  - name: an alert of another product keeps its rule, its time and its tactic
    origin: model-written
    input:
      kibana.alert: {rule: {name: Beacon, rule_id: external}, original_event.kind: alert, original_time: "2026-03-02T09:00:00Z"}
      rule.id: "7"
      threat: {tactic.id: [TA0011], technique.id: [T1071]}
    events:
      - start_time: 1772442000000
        finding_info: {analytic: {uid: "7"}, related_analytics: [{uid: external}], attacks: [{technique: {uid: T1071}, tactic: {uid: TA0011}}]}
  - name: fields that the mapping does not know are kept
    origin: model-written
    input: {kibana.alert.rule.name: Upload, kibana.alert.workflow_status: open, network.bytes: 1403752}
    events: [{unmapped: {network: {bytes: 1403752}, kibana: {alert: {workflow_status: open, rule: null}}}}]
  - name: the addresses of the host
    origin: model-written
    input: {kibana.alert.rule.name: Miner, host: {name: web-1, ip: [127.0.0.1, "fe80::1", 10.0.4.17, 7]}}
    events: [{device: {hostname: web-1, network_interfaces: [{ip: 10.0.4.17}]}}]
