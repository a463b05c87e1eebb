mapping: crowdstrike
summary: Alerts of CrowdStrike Falcon, from its Alerts API, alone or in a page
relayed: true
each: coalesce(record.resources, [record])
rules:
  - when: has(item.composite_id) && has(item.severity)
    let:
      is_closed: coalesce(item.status, "") == "closed"
      title: coalesce(item.display_name, item.name, item.technique, "Falcon alert")
    class: detection_finding
    techniques: "[coalesce(item.technique_id), coalesce(item.tactic_id)]"
    evidences:
      - user: {name: "${coalesce(item.user_name, item.source_account_name)}"}
        process: {name: "${item.filename}", cmd_line: "${item.cmdline}", pid: "${item.local_process_id}", parent_process: {name: "${item.parent_details.filename}"}}
        file: {path: "${item.filepath}", hashes: ["${item.sha256}", "${item.md5}"]}
    event:
      activity_id: "${is_closed ? 3 : 1}"
      time: ${item.created_timestamp}
      start_time: ${item.timestamp}
      severity_id: "${is_closed ? 1 : [int(item.severity) / 20 + 1, 5].min()}"
      finding_info:
        uid: ${item.composite_id}
        title: ${title}
        desc: ${item.description}
        analytic: {type_id: 1, name: "${title}"}
        modified_time: ${item.updated_timestamp}
        src_url: ${item.falcon_host_link}
      device: {hostname: "${item.device.hostname}"}
      metadata: {product: {name: CrowdStrike Falcon}}
      unmapped: '${size(toJson(item)) > 40000 ? {"device": coalesce(item.device)} : item.merge({"description": null})}'

examples:
  - name: ransomware on a host
    origin: model-written from memory of Falcon's Alerts API
    input: |
      {"composite_id":"c:ind:1","created_timestamp":"2026-03-02T09:00:00Z","severity":90,"display_name":"RansomwareFileWrites",
       "technique_id":"T1486","tactic_id":"TA0040","device":{"hostname":"pc-1"},"filename":"a.exe"}
    events: [{severity_id: 5, device: {hostname: pc-1}, finding_info: {attacks: [{technique: {uid: T1486}}]}}]
