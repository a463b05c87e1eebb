mapping: defender
summary: Alerts of Microsoft Defender, from Graph (alerts_v2) or the APIs of Defender for Endpoint and XDR; alone, in a page or in an incident
relayed: true
indexed: true
each: coalesce(record.value, [record]).map(entry, coalesce(entry.alerts, [entry])).flatten()
incomplete: >-
  '@odata.nextLink' in record || coalesce(record.value, [record]).exists(entry, 'alerts@odata.nextLink' in entry)
  ? 'the list has further pages: fetch and send them too' : null
rules:
  - when: has(item.title) && has(item.severity) && (has(item.createdDateTime) || has(item.alertCreationTime) || has(item.creationTime))
    let:
      resolved: coalesce(item.status, '').lowerAscii() == 'resolved'
      # `high` is the top of Microsoft's scale, and ransomware has it.
      levels: "{'high': 5, 'medium': 3, 'low': 2, 'informational': 1}"
      found: coalesce(item.devices, []) + coalesce(item.evidence, item.entities, [])
      hosts: "has(item.computerDnsName) ? [item.computerDnsName] : found.filter(e, has(e.deviceDnsName)).map(e, e.deviceDnsName).distinct()"
      is_about_account: size(hosts) == 0 && found.exists(e, has(e.userAccount.userPrincipalName) || has(e.userPrincipalName))
      severity: string(item.severity)
      level: coalesce(levels[severity.lowerAscii().extract('^\\s*([a-z]+)[\\s.]*$')])
    class: detection_finding
    techniques: "[coalesce(item.mitreTechniques), coalesce(item.categories, item.category)]"
    evidences:
      - >-
        ${found.map(e, {
        'device': {'hostname': coalesce(e.deviceDnsName)},
        'src_endpoint': {'ip': coalesce(e.ipAddress, e.senderIp, e.sourceAddress.ipAddress, e.hostIpAddress.ipAddress), 'port': coalesce(e.sourcePort)},
        'dst_endpoint': {'ip': coalesce(e.destinationAddress.ipAddress), 'port': coalesce(e.destinationPort)},
        'query': {'hostname': coalesce(e['@odata.type'], '').endsWith('.dnsEvidence') ? coalesce(e.domainName) : null},
        'url': {'url_string': coalesce(e.url)},
        'user': {'name': coalesce(e.userAccount.userPrincipalName, e.userAccount.accountName, e.userPrincipalName, e.accountName, e.primaryAddress, e.mailboxAddress)},
        'email': {'from': coalesce(e.p2Sender.emailAddress, e.sender), 'to': has(e.recipientEmailAddress) || has(e.recipient) ? [coalesce(e.recipientEmailAddress, e.recipient)] : null,
        'subject': coalesce(e.subject), 'message_uid': coalesce(e.internetMessageId)},
        'process': {'pid': coalesce(e.processId), 'cmd_line': coalesce(e.processCommandLine),
        'parent_process': {'pid': coalesce(e.parentProcessId), 'name': coalesce(e.parentProcessImageFile.fileName, e.parentProcessFileName)}},
        'file': [coalesce(e.fileDetails, e.imageFile, e)].map(f, {'name': coalesce(f.fileName), 'parent_folder': coalesce(f.filePath),
        'hashes': [coalesce(f.sha256), coalesce(f.sha1), coalesce(f.md5), has(f.algorithm) ? coalesce(f.value) : null]})[0]})}
      - url: {url_string: "${found.map(e, coalesce(e.urls, [])).flatten()}"}
      - user: {name: "${item.relatedUser.userName}"}
    event:
      activity_id: "${resolved ? 3 : 1}"
      time: "${coalesce(item.createdDateTime, item.alertCreationTime, item.creationTime)}"
      start_time: "${coalesce(item.firstActivityDateTime, item.firstEventTime, item.firstActivity)}"
      end_time: "${coalesce(item.lastActivityDateTime, item.lastEventTime, item.lastActivity)}"
      severity_id: "${resolved ? 1 : level}"
      severity: "${level == null && severity != '' ? severity : null}"
      finding_info:
        uid: "${coalesce(item.id, item.alertId)}"
        title: ${item.title}
        desc: ${item.description}
        types: ["${item.category}", "${is_about_account ? 'account_activity' : null}"]
        analytic: {type_id: 1, uid: "${item.detectorId}", name: "${item.title}"}
        modified_time: "${coalesce(item.lastUpdateDateTime, item.lastUpdateTime, item.lastUpdatedTime)}"
        src_url: ${item.alertWebUrl}
      # Of several devices, one may be the target and another the source. They are all in `evidences`.
      device: {hostname: "${size(hosts) == 1 ? hosts[0] : null}"}
      metadata: {product: {name: Microsoft Defender}}
      unmapped: >-
        ${item.merge({'title': null, 'description': null, 'devices': null, 'entities': null, 'evidence': found,
        'machineIds': has(item.machineId) ? [item.machineId] : found.map(e, coalesce(e.mdeDeviceId, e.mdatpDeviceId)).filter(id, id != null).distinct()})}

examples:
  - name: an alert from Graph
    origin: model-written after the page "Get alert" of Microsoft Graph 1.0
    input: |
      {"id":"da1","status":"new","severity":"high","title":"Ransomware behavior","category":"Ransomware","assignedTo":null,
       "mitreTechniques":["T1486"],"createdDateTime":"2026-03-02T09:00:00.2501305Z","evidence":[
       {"@odata.type":"#microsoft.graph.security.deviceEvidence","deviceDnsName":"files-1.corp.example","mdeDeviceId":"7e"},
       {"@odata.type":"#microsoft.graph.security.processEvidence","processId":4242,"imageFile":{"fileName":"lock.exe","sha256":null}}]}
    events:
      - time: 1772442000250
        severity_id: 5
        device: {hostname: files-1.corp.example}
        finding_info: {uid: da1, attacks: [{technique: {uid: T1486}}]}
        evidences: [{device: {hostname: files-1.corp.example}}, {process: {pid: 4242}, file: {name: lock.exe, hashes: null}}]
  - name: a page of Defender for Endpoint with a resolved alert
    origin: model-written
    input: {value: [{id: da2, title: Malware, severity: High, status: Resolved, alertCreationTime: "2026-03-02T09:00:00Z", computerDnsName: web-1}]}
    events: [{activity_id: 3, severity_id: 1, device: {hostname: web-1}}]
  - name: a page that is not the last
    origin: model-written
    input: {"@odata.nextLink": "https://api.example/alerts?$skip=1", value: [{title: Malware, severity: High, creationTime: "2026-03-02T09:00:00Z"}]}
    events: [{severity_id: 5, metadata: {debug: ["the list has further pages: fetch and send them too"]}}]
  - name: a page of incidents of Defender XDR
    origin: model-written after the page "List incidents API" of Defender XDR
    input: |
      {"value":[{"incidentId":7,"alerts":[{"alertId":"da3","title":"Ransomware","severity":"High","creationTime":"2026-03-02T09:00:00Z",
       "devices":[{"deviceDnsName":"files-1"}],"entities":[{"accountName":"admin","userPrincipalName":"admin@corp.example"}]}]}]}
    events: [{severity_id: 5, device: {hostname: files-1}, finding_info: {uid: da3}, evidences: [{}, {user: {name: admin@corp.example}}]}]
  - name: a file with only a SHA-1, and a mail
    origin: model-written
    input:
      {id: da4, title: Phish, severity: high, createdDateTime: "2026-03-02T09:00:00Z", evidence: [
        {fileDetails: {fileName: a.exe, filePath: 'C:\Temp', sha1: 86f7e437faa5a7fce15d1ddcb9eaeaea377667b8}},
        {senderIp: 203.0.113.9, p2Sender: {emailAddress: ceo@evil.example}, urls: ["https://evil.example/a"]}]}
    events:
      - evidences:
          - file: {path: 'C:\Temp\a.exe', hashes: [{algorithm_id: 2}]}
          - {src_endpoint: {ip: 203.0.113.9}, email: {from: ceo@evil.example}}
          - url: {url_string: "https://evil.example/a"}
  - name: an empty page that is not the last
    origin: model-written
    input: {"@odata.nextLink": "https://api.example/alerts?$skip=100", value: []}
    refused: further pages
  - name: a connection, a hash and a name on their own
    origin: model-written after the types of evidence in Microsoft Graph 1.0
    input:
      {id: da5, title: Beacon, severity: high, createdDateTime: "2026-03-02T09:00:00Z", evidence: [
        {sourceAddress: {ipAddress: 10.0.4.17}, destinationAddress: {ipAddress: 203.0.113.9}, destinationPort: 443},
        {algorithm: md5, value: 0cc175b9c0f1b6a831c399e269772661},
        {"@odata.type": "#microsoft.graph.security.dnsEvidence", domainName: evil.example}]}
    events:
      - evidences:
          - {src_endpoint: {ip: 10.0.4.17}, dst_endpoint: {ip: 203.0.113.9, port: 443}}
          - file: {hashes: [{algorithm_id: 1}]}
          - query: {hostname: evil.example}
  - name: the rule, the time of the activity, and a tactic without a technique
    origin: model-written
    input: {title: Dump, severity: low, category: CredentialAccess, detectorId: d1, createdDateTime: "2026-03-02T09:30:00Z", firstActivityDateTime: "2026-03-02T09:00:00Z"}
    events: [{start_time: 1772442000000, finding_info: {analytic: {uid: d1}, attacks: [{tactic: {uid: TA0006}}]}}]
  - name: fields that the mapping does not know are kept, and an update has its time
    origin: model-written
    input: {title: Dump, severity: low, createdDateTime: "2026-03-02T08:00:00Z", lastUpdateDateTime: "2026-03-02T09:00:00Z", actorDisplayName: Storm}
    events: [{finding_info: {modified_time: 1772442000000}, unmapped: {actorDisplayName: Storm}}]
  - name: an alert without a device is about its account
    origin: model-written
    input: {title: Inbox rule, severity: medium, createdDateTime: "2026-03-02T09:00:00Z", evidence: [{userAccount: {userPrincipalName: user@corp.example}}]}
    events: [{finding_info: {types: [account_activity]}}]
  - {name: a refusal names the missing fields, origin: model-written, input: {title: Dump}, refused: "it lacks `severity` and one of `createdDateTime`, `alertCreationTime`, `creationTime`"}
