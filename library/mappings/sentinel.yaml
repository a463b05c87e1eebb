mapping: sentinel
summary: Incidents and alerts of Microsoft Sentinel, from a Logic App, its API or the tables SecurityIncident and SecurityAlert
relayed: true
indexed: true
each: coalesce(record.value, record.records, [coalesce(record.object, record)])
incomplete: "has(record.nextLink) || '@odata.nextLink' in record ? 'the list has further pages: fetch and send them too' : null"
let:
  # `High` is the top of Microsoft's scale, and ransomware has it.
  levels: "{'high': 5, 'medium': 3, 'low': 2, 'informational': 1}"
  about: coalesce(item.properties, item)
  closed: coalesce(about.status, about.Status, '') in ['Closed', 'Resolved', 'Dismissed']
rules:
  - when: has(about.incidentNumber) || has(about.IncidentNumber) || has(about.systemAlertId) || has(about.SystemAlertId)
    let:
      # The table holds lists as JSON in a text.
      given: coalesce(about.relatedEntities, about.Entities, [])
      additional: >-
        [coalesce(about.additionalData, about.AdditionalData, {})]
        .map(v, toJson(v).startsWith('{') ? v : toJson(v).startsWith('"{') ? fromJson(v) : {})[0]
      lists: >-
        [given, coalesce(additional.techniques, about.techniques, about.Techniques, []), coalesce(about.relatedAnalyticRuleIds, about.RelatedAnalyticRuleIds, [])]
        .map(v, toJson(v).startsWith('[') ? v : toJson(v).startsWith('"[') ? fromJson(v) : [])
      # An alert describes each entity once, perhaps within another, and refers to it elsewhere by `$ref`.
      entities: >-
        lists[0].map(e, [coalesce(e.properties, e), coalesce(e.Host), coalesce(e.Account), coalesce(e.ImageFile), coalesce(e.ParentProcess)]
        + coalesce(e.FileHashes, e.ImageFile.FileHashes, [])).flatten().filter(e, e != null && coalesce(e['$ref']) == null)
      is_unread: size(lists[0]) == 0 && !(toJson(given) in ['[]', '"[]"', '""'])
      # A rule's author chooses the columns, so the name may have its domain already.
      hosts: >-
        entities.map(e, [coalesce(e.hostName, e.HostName, e.netBiosName, e.NetBiosName, ''), coalesce(e.dnsDomain, e.DnsDomain, '')])
        .filter(h, h[0] != '').map(h, (h[1] == '' || h[0].contains('.') ? h[0] : h.join('.')).lowerAscii()).distinct()
      rule: coalesce(about.alertType, about.AlertType, lists[2][0])
      severity: string(coalesce(about.severity, about.AlertSeverity, about.Severity, ''))
      level: coalesce(levels[severity.lowerAscii().extract('^\\s*([a-z]+)[\\s.]*$')])
    class: detection_finding
    techniques: lists[1] + [coalesce(additional.tactics, about.tactics, about.Tactics, about.Intent, [])].flatten().map(t, t.split(',')).flatten()
    evidences:
      - "${hosts.map(name, {'device': {'hostname': name}})}"
      - >-
        ${entities.map(e, {
        'src_endpoint': {'ip': coalesce(e.address, e.Address, e.senderIP, e.SenderIP)},
        'url': {'url_string': coalesce(e.url, e.Url)},
        'query': {'hostname': coalesce(e.domainName, e.DomainName)},
        'user': {'name': coalesce(e.Type) == 'account' ? coalesce(e.Name) : coalesce(e.accountName, e.mailboxPrimaryAddress, e.MailboxPrimaryAddress),
        'domain': coalesce(e.upnSuffix, e.UPNSuffix)},
        'process': {'pid': coalesce(e.processId, e.ProcessId), 'cmd_line': coalesce(e.commandLine, e.CommandLine)},
        'file': {'name': coalesce(e.Type) == 'file' ? coalesce(e.Name) : coalesce(e.fileName), 'parent_folder': coalesce(e.directory, e.Directory),
        'hashes': coalesce(e.Type) == 'filehash' ? coalesce(e.Value) : coalesce(e.hashValue, coalesce(e.FileHashes, []).map(hash,
        coalesce(hash.Value, entities.filter(other, coalesce(other['$id'], '') == coalesce(hash['$ref'])).map(other, coalesce(other.Value)))))}})}
    event:
      activity_id: "${closed ? 3 : 1}"
      time: "${coalesce(about.createdTimeUtc, about.timeGenerated, about.TimeGenerated, about.CreatedTime, about.StartTimeUtc)}"
      start_time: "${coalesce(about.firstActivityTimeUtc, about.FirstActivityTime, about.startTimeUtc, about.StartTimeUtc, about.StartTime)}"
      end_time: "${coalesce(about.lastActivityTimeUtc, about.LastActivityTime, about.endTimeUtc, about.EndTimeUtc, about.EndTime)}"
      severity_id: "${closed ? 1 : level}"
      severity: "${level == null && severity != '' ? severity : null}"
      finding_info:
        uid: "${coalesce(about.systemAlertId, about.SystemAlertId, about.IncidentName, item.name)}"
        title: "${coalesce(about.title, about.Title, about.alertDisplayName, about.AlertDisplayName, about.DisplayName, about.AlertName)}"
        desc: "${coalesce(about.description, about.Description)}"
        analytic: "${rule == null ? null : {'type_id': 1, 'uid': rule}}"
        # Sentinel sends an incident or an alert again with each change.
        modified_time: "${coalesce(about.lastModifiedTimeUtc, about.LastModifiedTime, about.timeGenerated, about.TimeGenerated, about.createdTimeUtc)}"
        src_url: "${coalesce(about.incidentUrl, about.IncidentUrl, about.alertLink, about.AlertLink)}"
      # Of several hosts, one may be the target and another the source. They are all in `evidences`.
      device: {hostname: "${size(hosts) == 1 ? hosts[0] : null}"}
      metadata:
        product: {name: Microsoft Sentinel}
        debug: "${is_unread ? ['the entities are not a list, so they are only in `unmapped`'] : null}"
      unmapped: >-
        ${item.merge({'properties': null}).merge(about).merge({'relatedEntities': null, 'Entities': null, 'description': null, 'Description': null,
        'incidentNumber': coalesce(about.incidentNumber, about.IncidentNumber), 'entities': is_unread ? given : lists[0]})}

examples:
  - name: the body of a Logic App's incident trigger
    origin: model-written
    input: |
      {"objectSchemaType":"Incident","object":{"name":"5f2c","properties":{"incidentNumber":31,"title":"Files encrypted","severity":"High",
       "status":"New","createdTimeUtc":"2026-03-02T09:00:00.2501305Z","additionalData":{"techniques":["T1486"]},"relatedEntities":[
       {"kind":"Host","properties":{"hostName":"FILES-1","dnsDomain":"corp.example"}},{"kind":"Ip","properties":{"address":"203.0.113.9"}}]}}}
    events:
      - time: 1772442000250
        severity_id: 5
        device: {hostname: files-1.corp.example}
        finding_info: {uid: 5f2c, attacks: [{technique: {uid: T1486}}]}
        evidences: [{device: {hostname: files-1.corp.example}}, {src_endpoint: {ip: 203.0.113.9}}]
  - name: a row of SecurityAlert
    origin: model-written after a published row
    input: {SystemAlertId: a7, AlertName: Password spray, AlertSeverity: Medium, Techniques: "", Entities: '[{"Type":"account","Name":"admin"}]'}
    events: [{severity_id: 3, device: null, finding_info: {title: Password spray}, evidences: [{user: {name: admin}}]}]
  - name: rows of SecurityIncident, whose dynamic columns may be texts
    origin: model-written
    input: |
      {"IncidentNumber":7,"AdditionalData":{"techniques":["T1486"]},"RelatedAnalyticRuleIds":["r1"]}
      {"IncidentNumber":7,"AdditionalData":"{\"techniques\":[\"T1486\"]}","RelatedAnalyticRuleIds":"[\"r1\"]"}
    events: [&row {finding_info: {analytic: {uid: r1}, attacks: [{technique: {uid: T1486}}]}}, *row]
  - name: entities within others, and references to them
    origin: model-written
    input:
      SystemAlertId: a8
      Entities:
        - {$id: "3", Type: filehash, Value: 0cc175b9c0f1b6a831c399e269772661}
        - {$id: "4", Type: process, ProcessId: "0x10", ImageFile: {$id: "5", Type: file, Directory: /tmp, Name: miner, FileHashes: [{$ref: "3"}]}}
        - {$ref: "5"}
    events: [{evidences: [{file: {hashes: [{algorithm_id: 1}]}}, {process: {pid: 16}}, {file: {path: /tmp/miner, hashes: [{algorithm_id: 1}]}}]}]
  - name: entities in another form are named
    origin: model-written
    input: {SystemAlertId: a9, Entities: web-1}
    events: [{unmapped: {entities: web-1}, metadata: {debug: ["the entities are not a list, so they are only in `unmapped`"]}}]
  - name: a page that is not the last
    origin: model-written
    input: {nextLink: "https://api.example/incidents?$skipToken=1", value: [{properties: {incidentNumber: 32}}]}
    events: [{metadata: {debug: ["the list has further pages: fetch and send them too"]}}]
  - name: an empty page that is not the last
    origin: model-written
    input: {nextLink: "https://api.example/incidents?$skipToken=1", value: []}
    refused: further pages
  - name: a name with its domain, and a name of NetBIOS
    origin: model-written
    input: |
      {"SystemAlertId":"b1","Entities":[{"Type":"host","HostName":"web-1.corp.example","DnsDomain":"corp.example"}]}
      {"SystemAlertId":"b2","Entities":[{"Type":"host","NetBiosName":"PC-7"}]}
    events: [{device: {hostname: web-1.corp.example}}, {device: {hostname: pc-7}}]
  - name: the rule and its tactics
    origin: model-written
    input: {SystemAlertId: b3, AlertType: r1, Tactics: "Discovery, LateralMovement"}
    events: [{finding_info: {analytic: {uid: r1}, attacks: [{tactic: {uid: TA0007}}, {tactic: {uid: TA0008}}]}}]
  - name: fields that the mapping does not know are kept, and an update has its time
    origin: model-written
    input: {name: 5f2c, etag: e2, properties: {incidentNumber: 31, lastModifiedTimeUtc: "2026-03-02T09:00:00Z", owner: {name: zoe}}}
    events: [{finding_info: {uid: 5f2c, modified_time: 1772442000000}, unmapped: {incidentNumber: 31, etag: e2, owner: {name: zoe}}}]
