mapping: guardduty
summary: Findings of Amazon GuardDuty, as EventBridge, its API or its export gives them
relayed: true
lower_initials: true
# SNS wraps a message as a text, unless its subscription has raw delivery.
each: >-
  [has(record.topicArn) && coalesce(record.type, "") == "Notification" ? fromJson(record.message) : record]
  .map(r, coalesce(r.findings, [coalesce(r.detail, r)]))[0]
rules:
  - when: has(item.type) && has(item.severity) && has(item.resource)
    let:
      # A finding about a key may also describe an instance that the key was used on.
      instance: 'coalesce(item.resource.resourceType, "Instance") == "AccessKey" ? null : coalesce(item.resource.instanceDetails)'
      # An attack sequence lists its resources and its remote endpoints in a format of its own.
      involved: coalesce(item.service.detection.sequence.resources, [])
      endpoints: coalesce(item.service.detection.sequence.endpoints, [])
      instance_ids: involved.filter(r, coalesce(r.resourceType, "") == "EC2_INSTANCE" && has(r.uid)).map(r, r.uid.extract("[^/]*$"))
      instance_id: 'coalesce(instance.instanceId, size(instance_ids) == 1 ? instance_ids[0] : null)'
      workloads: >-
        (has(item.resource.kubernetesDetails.kubernetesWorkloadDetails) ? [item.resource.kubernetesDetails.kubernetesWorkloadDetails] : [])
        + involved.filter(r, has(r.data.kubernetesWorkload)).map(r, r.data.kubernetesWorkload.merge({"name": coalesce(r.name)}))
      resources: >-
        workloads.filter(w, coalesce(w.name, "") != "").map(w, {"name": w.name, "namespace": coalesce(w["namespace"]),
          "type": coalesce(w.type, "").lowerAscii() in ["pod", "pods"] ? "Pod" : coalesce(w.type)})
        + (has(item.resource.instanceDetails.instanceId) ? [item.resource.instanceDetails.instanceId] : instance_ids).map(id, {"type": "Instance", "uid": id})
      containers: coalesce(workloads[0].containers, [])
      container: 'coalesce(item.resource.containerDetails, size(containers) == 1 ? containers[0] : null)'
      key: >-
        coalesce(item.resource.accessKeyDetails, involved
        .filter(r, has(r.data.accessKey)).map(r, r.data.accessKey.merge({"accessKeyId": coalesce(r.uid)}))[0])
      action: item.service.action
      remote: action.networkConnectionAction.remoteIpDetails.ipAddressV4
      is_inbound: coalesce(action.networkConnectionAction.connectionDirection, "") == "INBOUND"
      caller: coalesce(action.awsApiCallAction, action.kubernetesApiCallAction, action.rdsLoginAttemptAction)
      process: item.service.runtimeDetails.process
      score: double(item.severity)
      is_archived: coalesce(item.service.archived, false)
      # A type begins with the threat's purpose. Most purposes are tactics of ATT&CK, and these are the others.
      purpose: item.type.split(":")[0]
      tags: '{"Backdoor": "Command and Control", "Trojan": "Command and Control", "CryptoCurrency": "T1496", "Recon": "Reconnaissance", "Stealth": "Defense Evasion"}'
    class: detection_finding
    techniques: >-
      item.type.endsWith("BruteForce") && is_inbound ? "T1110" : item.type.contains("CredentialExfiltration") ? "T1552"
      : item.type.contains("DataExfiltration") ? "Exfiltration" : coalesce(tags[purpose], purpose)
    evidences:
      - src_endpoint: {ip: "${is_inbound ? remote : coalesce(caller.remoteIpDetails.ipAddressV4, caller.remoteIpDetails.ipAddressV6)}"}
        dst_endpoint: {ip: "${is_inbound ? null : remote}", port: "${is_inbound ? null : coalesce(action.networkConnectionAction.remotePortDetails.port)}"}
        query: {hostname: "${action.dnsRequestAction.domain}"}
        container: {uid: "${coalesce(container.id, '').extract('[^/]+$')}", name: "${container.name}", image: {name: "${container.image}"}}
        user: {name: "${coalesce(key.userName, item.resource.kubernetesDetails.kubernetesUserDetails.username)}", type: "${key.userType}", credential_uid: "${key.accessKeyId}"}
        process: {name: "${process.name}", pid: "${process.pid}", file: {path: "${process.executablePath}", hashes: ["${process.executableSha256}"]}}
      - src_endpoint: {ip: "${coalesce(action.portProbeAction.portProbeDetails, []).map(p, coalesce(p.remoteIpDetails.ipAddressV4))}"}
      # An endpoint without a connection has called an API.
      - >-
        ${endpoints.map(e, coalesce(e.connection.direction, "") == "OUTBOUND" || !has(e.ip)
        ? {"dst_endpoint": {"ip": coalesce(e.ip), "port": coalesce(e.port)}, "query": {"hostname": coalesce(e.domain)}} : {"src_endpoint": {"ip": e.ip}})}
      - '${size(instance_ids) > 1 ? instance_ids.map(id, {"device": {"uid": id, "instance_uid": id}}) : []}'
    event:
      activity_id: "${is_archived ? 3 : 1}"
      time: ${coalesce(item.updatedAt, item.createdAt)}
      start_time: ${item.service.eventFirstSeen}
      end_time: ${item.service.eventLastSeen}
      severity_id: "${is_archived ? 1 : score >= 9.0 ? 5 : score >= 7.0 ? 4 : score >= 4.0 ? 3 : 2}"
      finding_info:
        uid: ${item.id}
        title: ${coalesce(item.title, item.type)}
        desc: ${item.description}
        types: ["${item.type}", '${item.type.matches("CredentialExfiltration|CompromisedCredentials") ? "stolen_credential" : null}']
        analytic: {type_id: 1, uid: "${item.type}", name: "${item.type}"}
        modified_time: ${item.updatedAt}
      # The private DNS name is left out, because many hosts do not go by it.
      device: {uid: "${instance_id}", instance_uid: "${instance_id}", ip: "${coalesce(instance.networkInterfaces[0].privateIpAddress)}"}
      resources: '${size(resources) > 0 ? resources : null}'
      cloud: {provider: AWS, region: "${item.region}", account: {uid: "${item.accountId}"}}
      metadata: {product: {name: Amazon GuardDuty}}
      # A sequence of attacks can be larger than an event.
      unmapped: '${size(toJson(item)) > 40000 ? {"arn": coalesce(item.arn)} : item.merge({"title": null, "description": null})}'

examples:
  - name: an instance calls out, from EventBridge
    origin: model-written after botocore's model of a finding
    input: |
      {"detail-type":"GuardDuty Finding","detail":{"id":"f1","type":"Backdoor:EC2/C&CActivity.B","severity":8,"updatedAt":"2026-03-02T09:00:00Z",
       "resource":{"resourceType":"Instance","instanceDetails":{"instanceId":"i-0123abcd","networkInterfaces":[{"privateIpAddress":"10.0.1.5"}]}},
       "service":{"action":{"networkConnectionAction":{"connectionDirection":"OUTBOUND","remoteIpDetails":{"ipAddressV4":"203.0.113.9"}}}}}}
    events: [{severity_id: 4, finding_info: {attacks: [{tactic: {uid: TA0011}}]}, device: {uid: i-0123abcd, ip: 10.0.1.5}, evidences: [{dst_endpoint: {ip: 203.0.113.9}}]}]
  - name: a key is used on an instance, from the command line
    origin: model-written after botocore's model of a finding
    input: |
      {"Findings":[{"Id":"f2","Type":"Impact:IAMUser/AnomalousBehavior","Severity":9.0,"Resource":{"ResourceType":"AccessKey",
       "InstanceDetails":{"InstanceId":"i-0123abcd"},"AccessKeyDetails":{"AccessKeyId":"AKIAIOSFODNN7EXAMPLE","UserName":"deploy","UserType":"IAMUser"}}}]}
    events: [{severity_id: 5, device: null, evidences: [{user: {name: deploy, credential_uid: AKIAIOSFODNN7EXAMPLE}}]}]
  - name: a reverse shell in a pod of EKS
    origin: model-written after botocore's model of a finding
    input: |
      {"id":"f3","type":"Execution:Runtime/ReverseShell","severity":8,"resource":{"resourceType":"EKSCluster","instanceDetails":{"instanceId":"i-0123abcd"},
       "kubernetesDetails":{"kubernetesWorkloadDetails":{"name":"web-0","type":"pods","namespace":"shop"}},
       "containerDetails":{"id":"containerd://679f6a219c5b","name":"app","image":"example.org/web"}}}
    events:
      - resources: [{type: Pod, namespace: shop, name: web-0}, {type: Instance, uid: i-0123abcd}]
        evidences: [{container: {uid: 679f6a219c5b, name: app, image: {name: example.org/web}}}]
  - name: an attack sequence on two instances and a pod
    origin: model-written after botocore's model of a finding
    input: |
      {"id":"f4","type":"AttackSequence:EKS/CompromisedCluster","severity":9,"resource":{"resourceType":"AttackSequence"},"service":{"detection":{"sequence":{
       "resources":[{"resourceType":"EC2_INSTANCE","uid":"i-01"},{"resourceType":"EC2_INSTANCE","uid":"arn:aws:ec2:eu-west-1:111122223333:instance/i-02"},
        {"resourceType":"KUBERNETES_WORKLOAD","uid":"u1","name":"web-0","data":{"kubernetesWorkload":{"namespace":"shop","type":"PODS"}}}],
       "endpoints":[{"id":"e1","ip":"198.51.100.7"},{"id":"e2","ip":"203.0.113.9","port":3333,"connection":{"direction":"OUTBOUND"}}]}}}}
    events:
      - device: null
        resources: [{type: Pod, namespace: shop, name: web-0}, {type: Instance, uid: i-01}, {type: Instance, uid: i-02}]
        evidences: [{src_endpoint: {ip: 198.51.100.7}}, {dst_endpoint: {ip: 203.0.113.9, port: 3333}}, {device: {instance_uid: i-01}}, {device: {instance_uid: i-02}}]
  - name: stolen credentials, in an envelope of SNS
    origin: model-written
    input:
      Type: Notification
      TopicArn: arn:aws:sns:eu-west-1:111122223333:findings
      Message: '{"detail":{"type":"AttackSequence:IAM/CompromisedCredentials","severity":9,"title":null,"resource":{"instanceDetails":null}}}'
    events: [{severity_id: 5, finding_info: {types: ["AttackSequence:IAM/CompromisedCredentials", stolen_credential]}}]
