mapping: falco
summary: Alerts of Falco with json_output, also through Falcosidekick
indexed: true
rules:
  - when: has(record.rule) && has(record.priority)
    let:
      fields: record.output_fields
      levels: "{'emergency': 6, 'alert': 5, 'critical': 5, 'error': 4, 'warning': 3, 'notice': 2, 'informational': 1, 'info': 1, 'debug': 1}"
      pod: coalesce(fields['k8s.pod.name'], fields['k8smeta.pod.name'], '')
      pod_namespace: coalesce(fields['k8s.ns.name'], fields['k8smeta.ns.name'], '')
      severity: string(record.priority)
      level: coalesce(levels[severity.lowerAscii().extract('^\\s*([a-z]+)[\\s.]*$')])
    class: detection_finding
    techniques: record.tags
    evidences:
      - process:
          name: ${fields['proc.name']}
          pid: ${fields['proc.pid']}
          cmd_line: ${fields['proc.cmdline']}
          file: {path: "${fields['proc.exepath']}"}
          parent_process: {name: "${fields['proc.pname']}", pid: "${fields['proc.ppid']}"}
        user:
          name: "${coalesce(fields['user.name'], fields['ka.user.name'], fields['ct.user'], fields['okta.actor.alternateid'], fields['gcp.user'], fields['github.user'])}"
          uid: ${fields['user.uid']}
        file: {path: "${coalesce(coalesce(fields['fd.name'], '').extract('^/.*'), fields['fs.path.name'])}"}
        container:
          uid: "${coalesce(fields['container.id'], 'host') == 'host' ? null : fields['container.id']}"
          name: "${coalesce(fields['container.id'], 'host') == 'host' ? null : coalesce(fields['container.name'])}"
          image:
            name: ${fields['container.image.repository']}
            tag: ${fields['container.image.tag']}
            uid: ${fields['container.image.digest']}
        # For a socket, `fd.name` is CLIENT:PORT->SERVER:PORT.
        src_endpoint:
          ip: >-
            ${coalesce(fields['fd.cip'], coalesce(fields['fd.name'], '').extract('^([0-9a-f.:]+):[0-9]+->'),
            fields['ka.sourceips'], fields['ct.srcip'], fields['okta.client.ip'], fields['gcp.callerIP'])}
          port: "${coalesce(fields['fd.cport'], coalesce(fields['fd.name'], '').extract('^[0-9a-f.:]+:([0-9]+)->'))}"
        dst_endpoint:
          ip: "${coalesce(fields['fd.sip'], coalesce(fields['fd.name'], '').extract('^[0-9a-f.:]+->([0-9a-f.:]+):[0-9]+$'), fields['fd.rip'])}"
          port: "${coalesce(fields['fd.sport'], coalesce(fields['fd.name'], '').extract('^[0-9a-f.:]+->[0-9a-f.:]+:([0-9]+)$'))}"
    event:
      activity_id: 1
      time: "${coalesce(record.time, record['@timestamp'], fields['evt.time'])}"
      severity_id: ${level}
      severity: "${level == null && severity != '' ? severity : null}"
      message: ${record.output}
      finding_info:
        uid: "${coalesce(record.uuid, sha256(toJson(record)))}"
        title: ${record.rule}
        types: "${coalesce(record.source) == 'internal' ? [coalesce(record.tags), 'health'].flatten() : coalesce(record.tags)}"
        analytic: {type_id: 1, name: "${record.rule}"}
      # Other sources, such as audit logs of a cloud, are not about the host on which Falco runs.
      device: {hostname: "${coalesce(record.source, 'syscall') == 'syscall' ? coalesce(record.hostname) : null}"}
      resources: "${pod in ['', '<NA>'] ? null : [{'type': 'Pod', 'name': pod, 'namespace': pod_namespace}]}"
      metadata: {product: {name: Falco}}
      unmapped: >-
        ${record.merge({'time': null, 'rule': null, 'priority': null, 'output': null, 'tags': null, 'uuid': null})}

examples:
  - name: a sensitive file is read outside a container
    origin: model-written after the page "Output Channels" of Falco's documentation
    input: |
      {"hostname":"node-3","output":"Sensitive file opened","priority":"Warning","rule":"Read sensitive file","source":"syscall",
       "tags":["T1555","filesystem","mitre_credential_access"],"time":"2026-03-02T09:00:00.250445995Z","output_fields":{"container.id":"host",
       "container.image.repository":null,"fd.name":"/etc/shadow","proc.name":"cat","user.name":"www-data"}}
    events:
      - time: 1772442000250
        severity_id: 3
        device: {hostname: node-3}
        finding_info: {title: Read sensitive file, attacks: [{technique: {uid: T1555}, tactic: {uid: TA0006}}]}
        evidences: [{process: {name: cat}, file: {path: /etc/shadow}, container: null}]
  - name: a pod
    origin: model-written after Falco's list of fields
    input: |
      {"hostname":"node-3","rule":"r","priority":"Critical","output_fields":{"container.id":"679f6a219c5b","container.name":"app",
       "container.image.repository":"example.org/web","container.image.tag":"2","k8s.ns.name":"shop","k8s.pod.name":"web-0"}}
      {"hostname":"node-3","rule":"r","priority":"Critical","output_fields":{"container.id":"host","k8s.pod.name":null}}
    events:
      - resources: [{type: Pod, name: web-0, namespace: shop}]
        evidences: [{container: {uid: 679f6a219c5b, name: app, image: {name: example.org/web, tag: "2"}}}]
      - {resources: null}
  - name: a padded priority, a number as text, and a priority that is not known
    origin: model-written
    input: |
      {"rule":"r","priority":" Warning ","output_fields":{"proc.pid":"4242"}}
      {"rule":"r","priority":"Severe"}
    events:
      - {severity_id: 3, severity: null, evidences: [{process: {pid: 4242}}], unmapped: {output_fields: {proc.pid: "4242"}}}
      - {severity_id: 0, severity: Severe}
  - name: a connection that only its name describes, and a user of Kubernetes
    origin: model-written
    input: |
      {"rule":"r","priority":"Critical","output_fields":{"fd.name":"10.0.4.17:50112->203.0.113.9:4444","user.name":"<NA>"}}
      {"rule":"r","priority":"Critical","source":"k8s_audit","hostname":"node-3","output_fields":{"ka.user.name":"zoe"}}
    events:
      - evidences: [{src_endpoint: {ip: 10.0.4.17}, dst_endpoint: {ip: 203.0.113.9, port: 4444}, user: null, file: null}]
      - {device: null, evidences: [{user: {name: zoe}}]}
  - name: fields that the mapping does not know are kept, and Falco's own faults get a type that triage knows
    origin: model-written
    input: {rule: Dropped events, priority: Critical, source: internal, hostname: node-3, cluster: east}
    events: [{finding_info: {types: [health]}, unmapped: {source: internal, hostname: node-3, cluster: east, rule: null}}]
