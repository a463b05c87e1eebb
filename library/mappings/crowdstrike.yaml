mapping: crowdstrike
summary: Alerts of CrowdStrike Falcon, from its Alerts API, alone or in a page
relayed: true
each: coalesce(record.resources, [record])
rules:
  - when: has(item.composite_id) && (has(item.severity) || has(item.score) || coalesce(item.type, "") == "signal")
    let:
      is_closed: coalesce(item.status, "") == "closed"
      title: coalesce(item.display_name, item.name, item.technique, "Falcon alert")
      # An automated lead has a score instead of a severity, and the signals behind it have neither.
      # The score is not known to be on the same scale, so it never makes an alert critical.
      level: "has(item.severity) ? [int(item.severity) / 20 + 1, 5].min() : [int(coalesce(item.score, 0)) / 20 + 1, 4].min()"
      hosts: coalesce(item.host_names, coalesce(item.threatgraph_indicators, []).map(i, has(i.hostname), i.hostname)).distinct()
    class: detection_finding
    techniques: ([item] + coalesce(item.mitre_attack, [])).map(a, [coalesce(a.technique_id), coalesce(a.tactic_id)]).distinct()
    evidences:
      - user: {name: "${coalesce(item.user_name, item.source_account_name, item.user_names)}"}
        # In an alert of a sensor, `source_ips` has the host's own address.
        src_endpoint: {ip: "${has(item.device.hostname) ? null : coalesce(item.source_endpoint_ip_address, item.source_ips)}", hostname: "${item.source_endpoint_host_name}"}
        dst_endpoint: {hostname: "${item.target_endpoint_host_name}"}
        process: {name: "${item.filename}", cmd_line: "${item.cmdline}", pid: "${item.local_process_id}", parent_process: {name: "${item.parent_details.filename}"}}
        file: {path: "${item.filepath}", hashes: ["${item.sha256}", "${item.md5}"]}
    event:
      activity_id: "${is_closed ? 3 : 1}"
      time: ${item.created_timestamp}
      start_time: ${item.timestamp}
      severity_id: "${is_closed ? 1 : level}"
      finding_info:
        uid: ${item.composite_id}
        title: ${title}
        desc: ${item.description}
        analytic: {type_id: 1, name: "${title}"}
        modified_time: ${item.updated_timestamp}
        src_url: ${item.falcon_host_link}
      device: {hostname: "${coalesce(item.device.hostname, size(hosts) == 1 ? hosts[0] : null)}"}
      metadata: {product: {name: CrowdStrike Falcon}}
      unmapped: '${size(toJson(item)) > 40000 ? {"device": coalesce(item.device)} : item.merge({"description": null})}'

examples:
  - name: ransomware on a host
    origin: model-written from memory of Falcon's Alerts API
    input: |
      {"composite_id":"c:ind:1","created_timestamp":"2026-03-02T09:00:00Z","severity":90,"display_name":"RansomwareFileWrites",
       "technique_id":"T1486","tactic_id":"TA0040","device":{"hostname":"pc-1"},"filename":"a.exe"}
    events: [{severity_id: 5, device: {hostname: pc-1}, finding_info: {attacks: [{technique: {uid: T1486}}]}}]
  - name: an automated lead has no severity
    origin: model-written
    input: |
      {"composite_id":"c:2","score":45,"threatgraph_indicators":[{"hostname":"web-1"}],"mitre_attack":[{"technique_id":"T1059"}]}
    events: [{severity_id: 3, device: {hostname: web-1}, finding_info: {attacks: [{technique: {uid: T1059}}]}}]
  - name: an alert about an identity names both ends
    origin: model-written
    input: |
      {"composite_id":"c:3","severity":60,"source_endpoint_ip_address":"203.0.113.9","target_endpoint_host_name":"dc-1"}
    events: [{evidences: [{src_endpoint: {ip: 203.0.113.9}, dst_endpoint: {hostname: dc-1}}]}]
