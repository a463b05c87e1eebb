mapping: guardduty
summary: Findings of Amazon GuardDuty, as EventBridge, its API or its export gives them
relayed: true
lower_initials: true
each: coalesce(record.findings, [coalesce(record.detail, record)])
rules:
  - when: has(item.type) && has(item.severity) && has(item.resource)
    let:
      # A finding about a key may also describe an instance that the key was used on.
      instance: 'coalesce(item.resource.resourceType, "Instance") == "AccessKey" ? null : coalesce(item.resource.instanceDetails)'
      key: >-
        coalesce(item.resource.accessKeyDetails, coalesce(item.service.detection.sequence.resources, [])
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
        user: {name: "${key.userName}", type: "${key.userType}", credential_uid: "${key.accessKeyId}"}
        process: {name: "${process.name}", pid: "${process.pid}", file: {path: "${process.executablePath}", hashes: ["${process.executableSha256}"]}}
      - src_endpoint: {ip: "${coalesce(action.portProbeAction.portProbeDetails, []).map(p, coalesce(p.remoteIpDetails.ipAddressV4))}"}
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
        types: ["${item.type}"]
        analytic: {type_id: 1, uid: "${item.type}", name: "${item.type}"}
        modified_time: ${item.updatedAt}
      # The private DNS name is left out, because many hosts do not go by it.
      device: {uid: "${instance.instanceId}", ip: "${coalesce(instance.networkInterfaces[0].privateIpAddress)}"}
      resources: '${has(item.resource.instanceDetails.instanceId) ? [{"type": "Instance", "uid": item.resource.instanceDetails.instanceId}] : null}'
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
