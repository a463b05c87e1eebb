mapping: security-hub
summary: Findings of AWS Security Hub in its format ASFF, alone, in a page or from EventBridge
relayed: true
# SNS wraps a message as a text, unless its subscription has raw delivery.
each: >-
  [has(record.TopicArn) && coalesce(record.Type, "") == "Notification" ? fromJson(record.Message) : record]
  .map(r, coalesce(r.detail.findings, r.Findings, [r]))[0]
incomplete: "has(record.NextToken) ? 'the list has further pages: fetch and send them too' : null"
rules:
  - when: has(item.ProductArn) && has(item.Title) && has(item.Resources)
    let:
      keys: item.Resources.filter(r, r.Type == "AwsIamAccessKey")
      instances: item.Resources.filter(r, r.Type == "AwsEc2Instance")
      instance: "size(instances) == 1 && size(keys) == 0 ? instances[0] : null"
      instance_id: coalesce(instance.Id, "").extract("i-[0-9a-f]+$")
      address: coalesce(coalesce(instance.Details.AwsEc2Instance.IpV4Addresses, []).filter(a, a.matches("^(10|172[.](1[6-9]|2[0-9]|3[01])|192[.]168)[.]"))[0])
      levels: "{'CRITICAL': 5, 'HIGH': 4, 'MEDIUM': 3, 'LOW': 2, 'INFORMATIONAL': 1}"
      is_resolved: coalesce(item.RecordState, "") == "ARCHIVED" || coalesce(item.Workflow.Status, "") in ["RESOLVED", "SUPPRESSED"]
      remote: item.Action.NetworkConnectionAction.RemoteIpDetails.IpAddressV4
      is_inbound: coalesce(item.Action.NetworkConnectionAction.ConnectionDirection, "").startsWith("IN")
      is_theft: coalesce(item.Types, []).exists(t, t.matches("CredentialExfiltration|CompromisedCredentials"))
    class: detection_finding
    # GuardDuty files theft and mining under `Effects`, which names no tactic.
    techniques: >-
      coalesce(item.Types, []).map(t, t.contains("CredentialExfiltration") ? "T1552" : t.contains("/CryptoCurrency:") ? "T1496"
      : t.startsWith("Effects/Data Exfiltration/") ? "Exfiltration" : t.startsWith("TTPs/") ? t.split("/")[1] : null)
    evidences:
      - >-
        ${keys.map(k, {"user": {"name": coalesce(k.Details.AwsIamAccessKey.PrincipalName), "type": coalesce(k.Details.AwsIamAccessKey.PrincipalType),
        "credential_uid": k.Id.extract("[A-Za-z0-9]+$")}})}
      - src_endpoint: {ip: "${is_inbound ? remote : coalesce(item.Action.AwsApiCallAction.RemoteIpDetails.IpAddressV4, item.Network.SourceIpV4)}"}
        dst_endpoint: {ip: "${is_inbound ? null : coalesce(remote, item.Network.DestinationIpV4)}"}
        query: {hostname: "${item.Action.DnsRequestAction.Domain}"}
    event:
      activity_id: "${is_resolved ? 3 : 1}"
      time: ${item.UpdatedAt}
      start_time: ${item.FirstObservedAt}
      severity_id: '${is_resolved ? 1 : coalesce(levels[coalesce(item.Severity.Label, "")])}'
      finding_info:
        uid: ${item.Id}
        title: ${item.Title}
        desc: ${item.Description}
        types: '${coalesce(item.Types, []) + (has(item.Compliance) ? ["compliance"] : has(item.Vulnerabilities) ? ["vulnerability"] : is_theft ? ["stolen_credential"] : [])}'
        analytic: {type_id: 1, name: "${coalesce(item.Compliance.SecurityControlId, item.Types[0], item.Title)}"}
        modified_time: ${item.UpdatedAt}
        src_url: ${item.SourceUrl}
      # A name would keep triage from finding the host by its address, so only an instance without an address gets one.
      device: {uid: "${instance_id}", ip: "${address}", name: "${address == null ? instance_id : null}"}
      # The playbook for leaked keys takes its instance from here.
      resources: '${size(instances) == 1 ? [{"type": "Instance", "uid": instances[0].Id.extract("i-[0-9a-f]+$")}] : null}'
      cloud: {provider: AWS, region: "${item.Region}", account: {uid: "${item.AwsAccountId}"}}
      metadata: {product: {name: AWS Security Hub}}
      unmapped: '${size(toJson(item)) > 40000 ? {"ProductArn": item.ProductArn} : item.merge({"Title": null, "Description": null})}'

examples:
  - name: a failed control is no attack
    origin: model-written after botocore's model of a finding
    input: |
      {"Id":"f1","ProductArn":"p","Title":"EC2 instances should use IMDSv2","UpdatedAt":"2026-03-02T09:00:00Z","Severity":{"Label":"HIGH"},
       "Compliance":{"Status":"FAILED"},"Resources":[{"Type":"AwsEc2Instance","Id":"arn:aws:ec2:us-east-1:111122223333:instance/i-0123abcd",
       "Details":{"AwsEc2Instance":{"IpV4Addresses":["198.51.100.1","10.0.1.5"]}}}]}
    events: [{severity_id: 4, device: {uid: i-0123abcd, ip: 10.0.1.5}, finding_info: {types: [compliance]}}]
  - name: an instance without details
    origin: model-written after botocore's model of a finding
    input: |
      {"Id":"f2","ProductArn":"p","Title":"Malware","Resources":[{"Type":"AwsEc2Instance","Id":"i-0123abcd"}]}
    events: [{device: {uid: i-0123abcd, name: i-0123abcd}}]
  - name: data leaves an instance
    origin: model-written
    input: |
      {"ProductArn":"p","Id":"f","Title":"t","Severity":{"Label":"HIGH"},"Types":["Effects/Data Exfiltration/Example"],"Resources":[{"Type":"AwsEc2Instance","Id":"instance/i-0123abcd"}]}
    events: [{finding_info: {attacks: [{tactic: {uid: TA0010}}]}, resources: [{uid: i-0123abcd}]}]
  - name: the credentials of an instance are used elsewhere
    origin: model-written
    input: {ProductArn: p, Id: f, Title: t, Types: [&theft "TTPs/UnauthorizedAccess:IAMUser-InstanceCredentialExfiltration.OutsideAWS"], Resources: []}
    events: [{finding_info: {types: [*theft, stolen_credential]}}]
  - name: an envelope of SNS
    origin: model-written
    input: {Type: Notification, TopicArn: t, Message: '{"detail":{"findings":[{"ProductArn":"p","Id":"f","Title":"t","Resources":[]}]}}'}
    events: [{finding_info: {uid: f}}]
