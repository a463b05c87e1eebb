mapping: sentinel
summary: Incidents and alerts of Microsoft Sentinel, from a Logic App, its API or the table SecurityAlert
each: coalesce(record.value, record.records, [coalesce(record.object, record)])
let:
  # `High` is the top of Microsoft's scale, and ransomware has it.
  levels: "{'high': 5, 'medium': 3, 'low': 2, 'informational': 1}"
  about: coalesce(item.properties, item)
  closed: coalesce(about.status, about.Status, '') in ['Closed', 'Resolved', 'Dismissed']
rules:
  - when: has(about.incidentNumber) || has(about.systemAlertId) || has(about.SystemAlertId)
    let:
      # The table holds lists as JSON in a text.
      lists: >-
        [coalesce(about.relatedEntities, about.Entities, []), coalesce(about.additionalData.techniques, about.Techniques, [])]
        .map(v, toJson(v).startsWith('[') ? v : v.startsWith('[') ? fromJson(v) : [])
      entities: lists[0].map(e, coalesce(e.properties, e))
      hosts: >-
        entities.filter(e, has(e.hostName) || has(e.HostName))
        .map(e, [coalesce(e.hostName, e.HostName), coalesce(e.dnsDomain, e.DnsDomain, '')].filter(part, part != '').join('.').lowerAscii()).distinct()
      created: canonical('timestamp', coalesce(about.createdTimeUtc, about.timeGenerated, about.TimeGenerated))
      severity: coalesce(about.severity, about.AlertSeverity, about.Severity, '')
      level: coalesce(levels[severity.lowerAscii().extract('^\\s*([a-z]+)[\\s.]*$')])
    class: detection_finding
    techniques: lists[1]
    event:
      activity_id: "${closed ? 3 : 1}"
      time: "${created == null ? null : unixMillis(created)}"
      severity_id: "${closed ? 1 : level}"
      severity: "${level == null && severity != '' ? severity : null}"
      finding_info:
        uid: "${coalesce(about.systemAlertId, about.SystemAlertId, item.name)}"
        title: "${coalesce(about.title, about.alertDisplayName, about.AlertDisplayName, about.DisplayName, about.AlertName)}"
        desc: "${coalesce(about.description, about.Description)}"
        src_url: "${coalesce(about.incidentUrl, about.alertLink, about.AlertLink)}"
      # Of several hosts, one may be the target and another the source. They are all in `evidences`.
      device: {hostname: "${size(hosts) == 1 ? hosts[0] : null}"}
      evidences: >-
        ${hosts.map(name, {'device': {'hostname': name}}) + entities.map(e, {
        'src_endpoint': {'ip': canonical('ip', coalesce(e.address, e.Address))},
        'url': {'url_string': coalesce(e.url, e.Url)},
        'user': {'name': coalesce(e.Type) == 'account' ? coalesce(e.Name) : coalesce(e.accountName)}})}
      metadata: {product: {name: Microsoft Sentinel}}
      unmapped: {incidentNumber: "${about.incidentNumber}", entities: "${lists[0]}"}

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
