mapping: alertmanager
summary: Notifications of Alertmanager's webhook receiver; one event for each alert
relayed: true
each: record.alerts
incomplete: "coalesce(record.truncatedAlerts, 0) != 0 ? 'Alertmanager left alerts of this group out: raise `max_alerts` of its receiver' : null"
rules:
  - when: has(item.labels) && has(item.startsAt)
    let:
      resolved: coalesce(item.status, record.status, '') == 'resolved'
      # `instance` is a host and a port. If it is a URL, the alert names no device.
      # Some exporters report on others, so their `instance` is not the host.
      is_relayed: coalesce(item.labels.job, '').matches('kube-state-metrics|pushgateway') || has(item.labels.exported_job)
      address: |-
        coalesce(item.labels.hostname, item.labels.host, item.labels.exported_instance, is_relayed ? coalesce(item.labels.node) : coalesce(item.labels.instance), '').extract('^(\\[[^\\]]+\\]|[^:/]+)(?::\\d+)?$')
      ip: "address == null ? null : canonical('ip', address.replace('[', '').replace(']', ''))"
      levels: "{'critical': 5, 'page': 5, 'error': 4, 'high': 4, 'warning': 3, 'medium': 3, 'low': 2, 'info': 1, 'none': 1}"
      severity: coalesce(item.labels.severity, '')
      level: coalesce(levels[severity.lowerAscii().extract('^\\s*([a-z]+)[\\s.]*$')])
      # Only the usual names of faults count. An alert with another name may be about an attack.
      is_fault: >-
        string(coalesce(item.labels.alertname, '')).matches(
        'Down$|^Watchdog$|Unreachable|NotReady|CrashLoop|OutOf(Disk|Memory|Space|Files|Inodes)|FillingUp|Disk(Space|Full|Pressure)|Memory(Usage|Pressure)|HighMemory|Latency|Cert[A-Za-z]*Expir|ReplicasMismatch|ClockSkew|Degraded')
    class: detection_finding
    techniques: coalesce(item.labels.technique, '').split(',') + coalesce(item.labels.tactic, '').split(',')
    evidences:
      - src_endpoint: {ip: "${coalesce(item.labels.src_ip, item.labels.source_ip, item.labels.client_ip)}"}
        dst_endpoint: {ip: "${coalesce(item.labels.dst_ip, item.labels.dest_ip, item.labels.destination_ip)}"}
        user: {name: "${coalesce(item.labels.user, item.labels.username)}"}
        process: {name: "${item.labels.process}", pid: "${item.labels.pid}"}
        file: {path: "${item.labels.file}", hashes: ["${item.labels.sha256}", "${item.labels.sha1}", "${item.labels.md5}"]}
    event:
      activity_id: "${resolved ? 3 : 1}"
      status_id: "${resolved ? 4 : 1}"
      time: "${resolved ? coalesce(item.endsAt) : item.startsAt}"
      # The end of an alert must not start a response to it.
      severity_id: "${resolved ? 1 : level}"
      severity: "${level == null && severity != '' ? severity : null}"
      message: ${item.annotations.summary}
      finding_info:
        uid: "${coalesce(item.fingerprint, sha256(toJson(item.labels)))}/${item.startsAt}"
        title: ${item.labels.alertname}
        types: "${is_fault || coalesce(item.labels.type) == 'health' ? ['health'] : null}"
        analytic: {type_id: 1, name: "${item.labels.alertname}"}
        desc: ${item.annotations.description}
        src_url: "${canonical('url', coalesce(item.generatorURL))}"
      device: {ip: "${ip}", hostname: "${ip == null ? address : null}"}
      metadata: {product: {name: Alertmanager}}
      unmapped: >-
        ${record.merge({'alerts': null, 'commonLabels': null, 'commonAnnotations': null}).merge(item)}

examples:
  - name: a group with a resolved and a firing alert
    origin: recorded from Alertmanager 0.25
    input: |
      {"receiver":"r","status":"firing","alerts":[{"status":"resolved","labels":{"alertname":"Down","instance":"[2001:db8::7]:9100"},"annotations":{},"startsAt":"2026-12-25T11:47:06Z","endsAt":"2026-12-25T11:47:09Z","generatorURL":"","fingerprint":"36fed9863ef14f81"},{"status":"firing","labels":{"alertname":"ManyFilesRenamed","instance":"web-1:9100","severity":"critical","technique":"T1486"},"annotations":{"summary":"900 files renamed in a minute"},"startsAt":"2026-12-25T11:47:07.018473972Z","endsAt":"0001-01-01T00:00:00Z","generatorURL":"","fingerprint":"ac9bda9d570629d8"}],"groupLabels":{},"commonLabels":{},"commonAnnotations":{},"externalURL":"http://127.0.104.2:9093","version":"4","groupKey":"{}:{}","truncatedAlerts":0}
    events:
      - {activity_id: 3, severity_id: 1, time: 1798199229000, device: {ip: "2001:db8::7", hostname: null}}
      - activity_id: 1
        severity_id: 5
        time: 1798199227018
        device: {hostname: web-1}
        finding_info: {uid: "ac9bda9d570629d8/2026-12-25T11:47:07.018473972Z", attacks: [{technique: {uid: T1486}}]}
  - name: an exporter that reports on others is not the host
    origin: model-written
    input: {truncatedAlerts: 2, alerts: [{labels: {job: pushgateway, instance: "gateway:9091", src_ip: 203.0.113.9}, startsAt: "2026-03-02T09:00:00Z"}]}
    events: [{device: null, evidences: [{src_endpoint: {ip: 203.0.113.9}}], metadata: {debug: ["Alertmanager left alerts of this group out: raise `max_alerts` of its receiver"]}}]
  - name: fields that the mapping does not know are kept, and a fault gets a type that triage knows
    origin: model-written
    input: {receiver: soc, alerts: [{labels: {alertname: InstanceDown}, startsAt: "2026-03-02T09:00:00Z", values: {A: 0}}]}
    events: [{finding_info: {types: [health]}, unmapped: {receiver: soc, values: {A: 0}, labels: {alertname: InstanceDown}, alerts: null}}]
