# One connection is one account in one region. docs/guides/clouds.md has the policy that it needs.
# AWS shows a change only after a while, so each write is followed by a poll.
integration: aws
summary: Users, roles, keys, sessions and instances of AWS, their history in CloudTrail, and the findings of GuardDuty and Security Hub
tried_against: moto 5.2, which has no CloudTrail; no real account. The examples are model-written, and checked against botocore's models.
connection:
  aws.region: {about: "the region, such as eu-west-1"}
  aws.access_key_id: {about: the id of an access key}
  aws.secret_access_key_file: {about: its secret}
  aws.role_arn: {about: a role to assume, optional: true}
calls_per_minute: 600  # For each service.
settings:
  queue_url: {about: the SQS queue to which EventBridge sends the findings of GuardDuty, optional: true}
  all_regions_connected: {about: "true if each region that the account allows has a connection, so that a trace reports no gap for other regions", optional: true}
devices: ^i-[0-9a-f]{8,17}$
error_message: >-
  ${[coalesce(response.json.Response.Errors.Error, response.json.ErrorResponse.Error, response.json)]
    .map(e, [coalesce(e.Code, e.__type), coalesce(e.Message, e.message)].filter(part, part != null).join(": "))[0]}
errors:
  - {when: response.status < 300 && has(response.json.error), code: bad_answer, message: this is not AWS}
  - {when: 'response.status >= 400 && response.text.matches("Throttl|RequestLimitExceeded|TooManyRequests")', code: rate_limited, retry_after: 2s}
  - {when: 'response.status >= 400 && response.text.matches("Signature|InvalidClientTokenId|UnrecognizedClient|ExpiredToken")', code: unauthorized}
  - {when: 'response.status == 400 && response.text.contains("AccessDenied")', code: denied}
  - {when: 'response.status == 400 && response.text.matches("[.]NotFound|NonExistentQueue|QueueDoesNotExist")', code: not_found}

preflight:
  steps:
    caller:
      <<: &query {method: POST, path: /, answer: xml}
      api: sts
      form: {Action: GetCallerIdentity, Version: "2011-06-15"}
      result: ${response.json.GetCallerIdentityResponse.GetCallerIdentityResult.Arn}
    instances: {<<: *query, api: ec2, form: {Action: DescribeInstances, Version: &ec2_version "2016-11-15", MaxResults: 5}}
    keys:  # There is no such key, so only a missing permission gives 403.
      <<: *query
      api: iam
      form: {Action: UpdateAccessKey, Version: &iam_version "2010-05-08", UserName: cordon-preflight, AccessKeyId: NOSUCHKEY00000000000, Status: Inactive}
      accept: &no_entity response.status == 404 && response.json.ErrorResponse.Error.Code == "NoSuchEntity"
  output: {detail: "signed in as ${steps.caller}; instances can be read, and a change of a key was not forbidden. Other rights were not tested"}

alerts:
  guardduty:
    mapping: guardduty
    every: 10s
    steps:
      queue: {when: settings.queue_url == null, fail: {code: no_queue, message: "the connection needs `settings.queue_url`"}}
      batches:
        api: sqs
        method: POST
        path: /
        headers: {Content-Type: application/x-amz-json-1.0, X-Amz-Target: AmazonSQS.ReceiveMessage}
        json: {QueueUrl: "${settings.queue_url}", MaxNumberOfMessages: 10, VisibilityTimeout: 30, WaitTimeSeconds: 1}
        pages: {while: "size(coalesce(response.json.Messages, [])) > 0 && pages.count < 5", json: {WaitTimeSeconds: 1}}
        result: ${[coalesce(response.json.Messages, [])]}
    output:
      # EventBridge may send one event as two messages, so the message's own id would not do.
      alerts: '${steps.batches.flatten().map(m, {"id": sha256(m.Body), "record": m.Body})}'
      more: ${steps.batches.all(b, size(b) > 0)}
      receipt: '${steps.batches.filter(b, size(b) > 0).map(b, b.map(m, {"Id": sha256(m.ReceiptHandle), "ReceiptHandle": m.ReceiptHandle}))}'
    acknowledge:
      steps:
        delete:
          foreach: {in: with.receipt, as: entries}
          api: sqs
          method: POST
          path: /
          headers: {Content-Type: application/x-amz-json-1.0, X-Amz-Target: AmazonSQS.DeleteMessageBatch}
          json: {QueueUrl: "${settings.queue_url}", Entries: "${entries}"}
          errors: [{when: "size(coalesce(response.json.Failed, [])) > 0", code: not_deleted, message: "${response.json.Failed[0].Code}"}]
  security_hub:
    mapping: security-hub
    every: 2m
    overlap: 1h  # The time of a finding is its product's, which sends it later.
    steps:
      findings:
        api: securityhub
        method: POST
        path: /findings
        json:
          MaxResults: 100
          Filters:
            UpdatedAt: [{Start: "${with.since}", End: "${with.until}"}]
            RecordState: [{Comparison: EQUALS, Value: ACTIVE}]
            SeverityLabel: [{Comparison: NOT_EQUALS, Value: INFORMATIONAL}]
        pages: {while: has(response.json.NextToken), json: {NextToken: "${response.json.NextToken}"}, after: 350ms}  # Three a second.
        result: '${response.json.Findings.map(f, {"id": f.ProductArn + " " + f.Id + " " + f.UpdatedAt, "record": f})}'
    output: {alerts: "${steps.findings}"}

actions:
  aws.disable_key:
    summary: Deactivates an access key of an IAM user.
    success: IAM lists the key as inactive.
    warning: sessions that were made with the key go on; aws.deny_sessions ends them
    impact: contain
    acts_on: {resource: key_id}
    inverse: aws.enable_key
    already_done: was_disabled
    parameters: &of_key
      key_id: {type: string, pattern: "^[A-Z0-9]{16,128}$", about: "The key's id, such as AKIA..."}
    returns: &key_state
      user: {type: string, about: The user whose key it is.}
      was_disabled: {type: bool, about: Whether it was inactive before.}
    steps:
      wanted: {result: Inactive}
      lasting: &lasting
        when: with.key_id.startsWith("ASIA")
        fail: {code: unsupported, message: "this is the key of a session, which cannot be disabled; use aws.deny_sessions on its role or user"}
      user: &key_user
        <<: &iam_read {<<: *query, api: iam, read_only: true}
        form: {Action: GetAccessKeyLastUsed, Version: *iam_version, AccessKeyId: "${with.key_id}"}
        result: ${response.json.GetAccessKeyLastUsedResponse.GetAccessKeyLastUsedResult.UserName}
      status: &key_status  # A user has at most two keys.
        <<: *iam_read
        form: {Action: ListAccessKeys, Version: *iam_version, UserName: "${steps.user}"}
        result: ${response.json.ListAccessKeysResponse.ListAccessKeysResult.AccessKeyMetadata.filter(k, k.AccessKeyId == with.key_id)[0].Status}
      update: &update_key
        <<: *query
        when: steps.status != steps.wanted
        api: iam
        form: {Action: UpdateAccessKey, Version: *iam_version, UserName: "${steps.user}", AccessKeyId: "${with.key_id}", Status: "${steps.wanted}"}
      updated: &key_updated
        <<: *key_status
        poll:
          <<: &soon {every: 1s, timeout: 45s}
          until: response.json.ListAccessKeysResponse.ListAccessKeysResult.AccessKeyMetadata.exists(k, k.AccessKeyId == with.key_id && k.Status == steps.wanted)
    output: &key_output {user: "${steps.user}", was_disabled: '${steps.status != "Active"}'}

  aws.enable_key:
    summary: Activates an access key of an IAM user again.
    success: IAM lists the key as active.
    impact: contain
    parameters: *of_key
    returns: *key_state
    steps: {wanted: {result: Active}, lasting: *lasting, user: *key_user, status: *key_status, update: *update_key, updated: *key_updated}
    output: *key_output

  aws.deny_sessions:
    summary: Denies everything to the sessions of an IAM user or role that began until now, or begin within 30 seconds.
    success: The user or the role has the inline policy CordonDenyOlderSessions.
    warning: every program with such a session fails until it gets a new one. Access keys and new sessions still work
    impact: contain
    acts_on: {account: [name, kind]}
    inverse: aws.allow_sessions
    already_done: was_denied
    parameters: &of_principal
      kind: {type: string, one_of: [user, role], about: What the name is.}
      name: {type: string, pattern: "^[A-Za-z0-9_+=,.@-]{1,64}$", about: "The name of the user or the role, without its path."}
    returns: &was_denied
      was_denied: {type: bool, about: Whether it had the policy before.}
    steps:
      changeable:
        when: with.kind == "role" && with.name.startsWith("AWSReservedSSO_")
        fail: &reserved
          code: unsupported
          message: AWS lets nobody change this role. For a role of IAM Identity Center, disable the user there, and deny the user in the permission set
      kind: &kind {result: '${with.kind == "user" ? "User" : "Role"}'}
      exists: &policy
        <<: *iam_read
        form:
          <<: &of_policy
            Version: *iam_version
            UserName: '${with.kind == "user" ? with.name : null}'
            RoleName: '${with.kind == "role" ? with.name : null}'
            PolicyName: CordonDenyOlderSessions
          Action: Get${steps.kind}Policy
        accept: *no_entity
        result: ${response.status == 200}
      document: &older_sessions  # A key that was just disabled can still make a session for some seconds.
        result:
          Version: "2012-10-17"
          Statement: [{Effect: Deny, Action: "*", Resource: "*", Condition: {DateLessThan: {"aws:TokenIssueTime": '${string(timestamp(call.now) + duration("30s"))}'}}}]
      put: {<<: *query, api: iam, form: {<<: *of_policy, Action: "Put${steps.kind}Policy", PolicyDocument: "${toJson(steps.document)}"}}
      stored: {<<: *policy, poll: {<<: *soon, until: response.status == 200}}
    output: {was_denied: "${steps.exists}"}

  aws.allow_sessions:
    summary: Lets the older sessions of an IAM user or role work again, as far as they have not expired.
    success: There is no inline policy CordonDenyOlderSessions.
    impact: contain
    parameters: *of_principal
    returns: *was_denied
    steps:
      kind: *kind
      known: {<<: *iam_read, form: {<<: *of_policy, PolicyName: null, Action: "Get${steps.kind}"}}  # A wrong name has no policy either.
      exists: *policy
      delete: {<<: *query, when: steps.exists, api: iam, form: {<<: *of_policy, Action: "Delete${steps.kind}Policy"}}
      deleted: {<<: *policy, poll: {<<: *soon, until: response.status == 404}}
    output: {was_denied: "${steps.exists}"}

  host.isolate:  # Each interface gets a group without rules. A tag on the interface keeps its former groups.
    warning: >-
      a security group does not end the connections that it already tracks, so an intruder's open session goes on.
      The instance still reaches Amazon's DNS and its metadata service, and an agent on it can no longer connect
    steps:
      interfaces: &interfaces
        <<: &ec2_read {<<: *query, api: ec2, read_only: true}
        form: {Action: DescribeNetworkInterfaces, Version: *ec2_version, Filter.1.Name: attachment.instance-id, Filter.1.Value.1: "${with.device}"}
        # A filter takes wildcards, so the id is compared again.
        result: >-
          ${coalesce(response.json.DescribeNetworkInterfacesResponse.networkInterfaceSet, []).filter(i, i.attachment.instanceId == with.device).map(i, {
            "id": i.networkInterfaceId, "vpc": i.vpcId, "groups": coalesce(i.groupSet, []).map(g, g.groupId),
            "is_isolated": coalesce(i.groupSet, []).map(g, g.groupName) == ["cordon-isolation"],
            "has_group": coalesce(i.groupSet, []).exists(g, g.groupName == "cordon-isolation"),
            "former": coalesce(i.tagSet, []).filter(t, t.key == "cordon:groups").map(t, t.value.split(" ")).flatten()})}
      known: &known
        when: size(steps.interfaces) == 0
        fail: {code: not_found, message: "no instance in this account and region has the id ${with.device}"}
      found: &group
        <<: *ec2_read
        form:
          Action: DescribeSecurityGroups
          Version: *ec2_version
          Filter.1.Name: vpc-id
          Filter.1.Value.1: ${steps.interfaces[0].vpc}
          Filter.2.Name: group-name
          Filter.2.Value.1: cordon-isolation
        result: ${coalesce(response.json.DescribeSecurityGroupsResponse.securityGroupInfo[0])}
      create:
        <<: &ec2 {<<: *query, api: ec2}
        when: steps.found == null
        form: {Action: CreateSecurityGroup, Version: *ec2_version, VpcId: "${steps.interfaces[0].vpc}", GroupName: cordon-isolation, GroupDescription: Isolated by Cordon. Add no rules.}
        accept: response.status == 400 && response.text.contains("InvalidGroup.Duplicate")
      group: {<<: *group, poll: {<<: *soon, until: "size(coalesce(response.json.DescribeSecurityGroupsResponse.securityGroupInfo, [])) > 0"}}
      close:  # A new group lets everything out.
        <<: *ec2
        foreach: {in: 'coalesce(steps.group.ipPermissionsEgress, []).filter(p, p.ipProtocol == "-1")', as: rule}
        form:
          Action: RevokeSecurityGroupEgress
          Version: *ec2_version
          GroupId: ${steps.group.groupId}
          IpPermissions.1.IpProtocol: "-1"
          IpPermissions.1.IpRanges.1.CidrIp: ${coalesce(rule.ipRanges[0].cidrIp)}
          IpPermissions.1.Ipv6Ranges.1.CidrIpv6: ${coalesce(rule.ipv6Ranges[0].cidrIpv6)}
        accept: response.status == 400 && response.text.contains("InvalidPermission.NotFound")
      empty:
        when: size(coalesce(steps.group.ipPermissions, [])) > 0 || coalesce(steps.group.ipPermissionsEgress, []).exists(p, p.ipProtocol != "-1")
        fail: {code: not_applied, message: "somebody has added rules to the security group cordon-isolation (${steps.group.groupId}); remove them"}
      closed:
        <<: *group
        poll: {<<: *soon, until: "size(coalesce(response.json.DescribeSecurityGroupsResponse.securityGroupInfo[0].ipPermissionsEgress, [])) == 0"}
      remember:  # Responders add groups beside ours, to examine the instance. Those are not its former groups.
        <<: *ec2
        foreach: {in: "steps.interfaces.filter(i, !i.has_group)", as: nic}
        form: {Action: CreateTags, Version: *ec2_version, ResourceId.1: "${nic.id}", Tag.1.Key: "cordon:groups", Tag.1.Value: '${nic.groups.join(" ")}'}
      isolate:
        <<: *ec2
        foreach: {in: "steps.interfaces.filter(i, !i.is_isolated)", as: nic}
        form: {Action: ModifyNetworkInterfaceAttribute, Version: *ec2_version, NetworkInterfaceId: "${nic.id}", SecurityGroupId.1: "${steps.group.groupId}"}
      isolated:
        <<: *interfaces
        poll: {<<: *soon, until: "response.json.DescribeNetworkInterfacesResponse.networkInterfaceSet.all(i, i.groupSet.map(g, g.groupId) == [steps.group.groupId])"}
    output: {isolated: true, was_isolated: "${size(steps.isolate) == 0}", device_id: "${with.device}"}

  host.release:
    steps:
      interfaces: *interfaces
      known: *known
      remembered:
        when: steps.interfaces.exists(i, i.has_group && size(i.former) == 0)
        fail: {code: not_applied, message: "an interface has lost its tag cordon:groups, so choose its security groups by hand"}
      release:
        <<: *ec2
        foreach: {in: "steps.interfaces.filter(i, i.has_group)", as: nic}
        form: {Action: ModifyNetworkInterfaceAttribute, Version: *ec2_version, NetworkInterfaceId: "${nic.id}", SecurityGroupId.N: "${nic.former}"}
      released:
        <<: *interfaces
        poll: {<<: *soon, until: 'response.json.DescribeNetworkInterfacesResponse.networkInterfaceSet.all(i, i.groupSet.all(g, g.groupName != "cordon-isolation"))'}
      forget:
        <<: *ec2
        foreach: {in: "steps.interfaces.filter(i, size(i.former) > 0)", as: nic}
        form: {Action: DeleteTags, Version: *ec2_version, ResourceId.1: "${nic.id}", Tag.1.Key: "cordon:groups"}
    output: {released: true, was_isolated: "${size(steps.release) > 0}", device_id: "${with.device}"}

  aws.snapshot_volumes:
    summary: Takes snapshots of all EBS volumes of an instance at one moment. They stay in the account until somebody deletes them.
    success: Every snapshot is complete.
    impact: collect
    acts_on: {host: instance}
    idempotent: false
    timeout: 6h5m
    parameters:
      instance: {type: string, pattern: "^i-[0-9a-f]{8,17}$", about: The instance's id.}
    returns:
      snapshots: {type: list<object>, fields: {id: {type: string}, volume: {type: string}}, about: Each snapshot with its volume.}
    steps:
      earlier: &snapshots  # Those of an earlier leader have the same tag.
        <<: *ec2_read
        form: {Action: DescribeSnapshots, Version: *ec2_version, Filter.1.Name: "tag:cordon:task", Filter.1.Value.1: "${call.key}"}
        result: '${coalesce(response.json.DescribeSnapshotsResponse.snapshotSet, []).map(s, {"id": s.snapshotId, "volume": s.volumeId})}'
      created:
        <<: *ec2
        when: size(steps.earlier) == 0
        form:
          Action: CreateSnapshots
          Version: *ec2_version
          InstanceSpecification.InstanceId: ${with.instance}
          Description: Evidence of ${with.instance}, taken by Cordon
          TagSpecification.1.ResourceType: snapshot
          TagSpecification.1.Tag.1.Key: cordon:task
          TagSpecification.1.Tag.1.Value: ${call.key}
        result: ${response.json.CreateSnapshotsResponse.snapshotSet.map(s, s.snapshotId)}
      complete:
        <<: *snapshots
        errors: [{when: 'coalesce(response.json.DescribeSnapshotsResponse.snapshotSet, []).exists(s, s.status == "error")', code: not_applied, message: a snapshot has failed}]
        poll:
          until: size(coalesce(response.json.DescribeSnapshotsResponse.snapshotSet, []).filter(s, s.status == "completed")) >= size(coalesce(steps.created, steps.earlier))
          timeout: 6h
    output: {snapshots: "${steps.complete}"}

  aws.key_activity:
    summary: Lists what an access key did, from the event history of CloudTrail.
    success: All pages were read, or `truncated` is true.
    warning: >-
      the history has only the management events of the connection's region, about five minutes late, and no reads of data.
      Calls to IAM are recorded in us-east-1, so also ask a connection to that region
    impact: observe
    parameters:
      <<: *of_key
      within: {type: duration, default: 7d, about: How far back to look. CloudTrail keeps 90 days.}
      limit: {type: int, min: 1, max: 5000, default: 1000, about: The most events to list.}
    timeout: 5m
    returns:
      events:
        type: list<object>
        about: The newest first.
        fields: {time: {type: string}, service: {type: string}, name: {type: string}, address: &maybe {type: string, optional: true}, error: *maybe}
      truncated: {type: bool, about: "Whether there are more, or `within` reaches beyond the history."}
    steps:
      since: {result: "${call.now_ms / 1000 - int(duration(with.within))}"}  # Each page must ask for the same time.
      events:
        api: cloudtrail
        method: POST
        read_only: true
        path: /
        headers: {Content-Type: application/x-amz-json-1.1, X-Amz-Target: com.amazonaws.cloudtrail.v20131101.CloudTrail_20131101.LookupEvents}
        json: {LookupAttributes: [{AttributeKey: AccessKeyId, AttributeValue: "${with.key_id}"}], StartTime: "${steps.since}", MaxResults: 50}
        pages: {while: has(response.json.NextToken) && pages.items <= with.limit, json: {NextToken: "${response.json.NextToken}"}, after: 500ms, max: 300}  # Two a second.
        result: >-
          ${response.json.Events.map(e, fromJson(e.CloudTrailEvent)).map(e, {
            "time": e.eventTime, "service": e.eventSource, "name": e.eventName, "address": coalesce(e.sourceIPAddress), "error": coalesce(e.errorCode)})}
    output: {events: "${steps.events.take(with.limit)}", truncated: '${size(steps.events) > with.limit || duration(with.within) > duration("90d")}'}

# Runs do not carry what follows, up to `examples` or the end.
  # An account is `user/NAME`, `role/NAME` or an ARN. A bare name is a user, or else a role. The root user is `root/ACCOUNT`.
  identity.activity:
    calls_per_day: 43200  # A region allows two lookups a second, and a call makes about four there.
    steps:
      caller: &caller
        <<: *iam_read
        api: sts
        form: {Action: GetCallerIdentity, Version: "2011-06-15"}
        result: >-
          ${[response.json.GetCallerIdentityResponse.GetCallerIdentityResult].map(c, {"account": c.Account,
            "user": c.Arn.contains(":assumed-role/") ? "role/" + c.Arn.split("/")[1] : "user/" + c.Arn.extract("[^/]*$")})[0]}
      owner:  # IAM refuses the question for a key that it does not have.
        <<: *iam_read
        when: has(with.key) && with.key.matches("^AKIA[A-Z0-9]{12,124}$")
        form: {Action: GetAccessKeyLastUsed, Version: *iam_version, AccessKeyId: "${with.key}"}
        accept: &absent_or_denied response.status in [403, 404] && response.json.ErrorResponse.Error.Code in ["NoSuchEntity", "AccessDenied"]
        result: ${coalesce(response.json.GetAccessKeyLastUsedResponse.GetAccessKeyLastUsedResult.UserName)}
      key_account:  # Without this permission, only the history can say whose key it is.
        <<: *caller
        when: has(with.key) && steps.owner == null && with.key.matches("^A[KS]IA[A-Z0-9]{12,124}$")
        form: {Action: GetAccessKeyInfo, Version: "2011-06-15", AccessKeyId: "${with.key}"}
        accept: response.status in [400, 403] && response.json.ErrorResponse.Error.Code in ["ValidationError", "AccessDenied"]
        result: '${response.status == 403 ? "unknown" : response.status == 400 ? null : response.json.GetAccessKeyInfoResponse.GetAccessKeyInfoResult.Account}'
      named:
        <<: &named
          <<: *iam_read
          foreach:
            as: kind
            in: >-
              ["User", "Role"].filter(kind, with.user.matches("^((arn:[a-z-]+:iam::\\d+:)?(user|role)/(.*/)?)?[\\w+=,.@-]{1,64}$")
                && with.user.extract("^arn:[a-z-]+:iam::(\\d+)") in [null, steps.caller.account] && with.user.extract("(user|role)/") in [null, kind.lowerAscii()])
          form:
            Action: Get${kind}
            Version: *iam_version
            UserName: '${kind == "User" ? with.user.extract("[^/]*$") : null}'
            RoleName: '${kind == "Role" ? with.user.extract("[^/]*$") : null}'
          accept: *no_entity
          result: >-
            ${response.status != 200 ? {"is_denied": response.status == 403}
            : [response.json["Get" + kind + "Response"]].map(answer, coalesce(answer["Get" + kind + "Result"][kind], {})).map(found, {
              "kind": kind, "name": coalesce(found[kind + "Name"], with.user.extract("[^/]*$")), "arn": coalesce(found.Arn, with.user)})[0]}
        when: has(with.user) && (!has(with.key) || steps.key_account == steps.caller.account)
        accept: *absent_or_denied
      who: &who
        result: >-
          ${coalesce(coalesce(steps.named, []).filter(n, has(n.name)).map(n, n.merge({
            "user": n.kind.lowerAscii() + "/" + n.name, "is_reserved": n.arn.matches(":role/aws-(reserved|service-role)/")}))[0])}
      user: {when: "!has(with.key)", result: '${coalesce(with.user) == "root/" + steps.caller.account ? with.user : coalesce(steps.who.user)}'}
      lookups:  # A role's calls are filed under the names of its sessions, which can have begun twelve hours earlier.
        result: >-
          ${has(with.key) ? (steps.owner != null || steps.key_account in ["unknown", steps.caller.account] ? [{"by": "AccessKeyId", "value": with.key}] : [])
          : steps.user == null ? [] : steps.who == null ? [{"by": "Username", "value": "root"}]
          : [steps.who.kind == "User" ? {"by": "Username", "value": steps.who.name} : {"by": "ResourceName", "value": steps.who.arn, "earlier": 43200},
            {"by": "ResourceName", "value": steps.who.name}]}
      types:  # For IAM, STS and sign-ins. `prefix` and the parameter `field` make the id that identity.list_access gives.
        result:
          ConsoleLogin: {kind: sign_in}
          AssumeRole: {kind: assumed, access: key}
          AssumeRoleWithSAML: {kind: assumed, access: key, proof: federation}
          AssumeRoleWithWebIdentity: {kind: assumed, access: key}
          GetSessionToken: {kind: assumed, access: key}
          GetFederationToken: {kind: assumed, access: key}
          ChangePassword: {kind: password_changed}
          UpdateLoginProfile: {kind: password_changed}
          CreateUser: {kind: added, access: account}
          CreateRole: {kind: added, access: account}
          CreateAccessKey: {kind: added, access: key}
          CreateLoginProfile: {kind: added, access: token, prefix: login-profile}
          EnableMFADevice: {kind: added, access: factor, prefix: "", field: serialNumber}
          AddUserToGroup: {kind: added, access: role, prefix: group/, field: groupName}
          AttachUserPolicy: {kind: added, access: role, prefix: "", field: policyArn}
          AttachRolePolicy: {kind: added, access: role, prefix: "", field: policyArn}
          PutUserPolicy: {kind: added, access: role, prefix: inline/, field: policyName}
          PutRolePolicy: {kind: added, access: role, prefix: inline/, field: policyName}
          UpdateAssumeRolePolicy: {kind: added, access: role, prefix: trust-policy}
      reads: {result: [GetSecretValue, BatchGetSecretValue, GetParameter, GetParameters, GetParametersByPath, GetPasswordData]}
      regional: &history
        foreach: {in: steps.lookups, as: lookup}
        api: cloudtrail
        method: POST
        read_only: true
        path: /
        headers: {Content-Type: application/x-amz-json-1.1, X-Amz-Target: com.amazonaws.cloudtrail.v20131101.CloudTrail_20131101.LookupEvents}
        json:
          LookupAttributes: [{AttributeKey: "${lookup.by}", AttributeValue: "${lookup.value}"}]
          StartTime: ${unixMillis(with.since) / 1000 - coalesce(lookup.earlier, 0)}
          EndTime: ${unixMillis(with.until) / 1000}
          MaxResults: 50
        accept: response.status in [400, 403] && response.text.contains("AccessDenied")
        pages: {while: "has(response.json.NextToken) && pages.count < coalesce(lookup.pages, 60)", json: {NextToken: "${response.json.NextToken}"}, after: 500ms}
        result:
          - is_denied: ${response.status != 200}
            has_more: ${has(response.json.NextToken)}
            sessions: >-
              ${!has(lookup.earlier) ? [] : coalesce(response.json.Events, []).map(e, fromJson(e.CloudTrailEvent))
                .map(e, has(e.responseElements.assumedRoleUser.arn), e.responseElements.assumedRoleUser.arn.extract("[^/]*$"))}
            console_since: >-
              ${coalesce(response.json.Events, []).map(e, fromJson(e.CloudTrailEvent)).filter(e, toText(coalesce(e.sessionCredentialFromConsole)) == "true"
                && coalesce(e.userIdentity.type) in ["IAMUser", "Root"] && has(e.userIdentity.sessionContext.attributes.creationDate))
                .map(e, unixMillis(e.userIdentity.sessionContext.attributes.creationDate)).distinct()}
            # IAM ignores the case of names, so the ids of groups and inline policies are in lower case. Cordon's own denials add no access.
            records: >-
              ${(response.status != 200 ? [] : response.json.Events).map(e, fromJson(e.CloudTrailEvent))
              .filter(e, unixMillis(e.eventTime) / 1000 >= unixMillis(with.since) / 1000)
              .map(e, {"e": e, "service": e.eventSource.split(".")[0], "given": coalesce(e.requestParameters, {}),
                "by": coalesce(e.userIdentity.sessionContext.sessionIssuer.arn) != null ? e.userIdentity.sessionContext.sessionIssuer : coalesce(e.userIdentity, {}),
                "is_refused": has(e.errorCode) || coalesce(e.responseElements.ConsoleLogin) == "Failure"})
              .map(r, r.merge({
                "type": r.is_refused ? {"kind": "refused"} : !(r.service in ["iam", "sts", "signin"])
                  || coalesce(r.given.policyName, "").startsWith("CordonDeny") && !coalesce(r.given.policyDocument, "").matches("Allow|\\\\u") ? {} : coalesce(steps.types[r.e.eventName], {}),
                "user": coalesce(r.by.type) == "Root" ? "root/" + r.by.accountId
                  : coalesce(r.by.accountId, steps.caller.account) != steps.caller.account ? coalesce(r.by.arn, "account/" + r.by.accountId)
                  : coalesce(r.by.type) in ["IAMUser", "Role"] && has(r.by.userName) ? (r.by.type == "Role" ? "role/" : "user/") + r.by.userName
                  : coalesce(r.by.type) == "AssumedRole" && has(r.by.arn) ? "role/" + r.by.arn.split("/")[1] : coalesce(r.by.invokedBy, r.by.principalId, "unknown"),
                "target": r.service == "sts" && has(r.given.roleArn) ? (r.given.roleArn.contains("::" + steps.caller.account + ":") ? "role/" + r.given.roleArn.extract("[^/]*$") : r.given.roleArn)
                  : r.service != "iam" || coalesce(r.e.readOnly, false) ? "" : has(r.given.userName) ? "user/" + r.given.userName : has(r.given.roleName) ? "role/" + r.given.roleName : ""}))
              .filter(r, steps.user == null || steps.user.lowerAscii() in [r.user.lowerAscii(), r.target.lowerAscii()])
              .map(r, r.merge({
                "is_federated": coalesce(r.type.kind) == "sign_in" && coalesce(r.e.userIdentity.type) in ["AssumedRole", "FederatedUser"],
                "named": coalesce((r.given.keys().map(key, key.matches("(?i)(name|id|arn|identifier)$") && r.given[key] != null, toText(r.given[key]))
                  + coalesce(r.e.resources, []).map(one, has(one.ARN), one.ARN))[0])}))
              .map(r, r.merge({"thing": !has(r.type.access) ? null : !has(r.type.prefix) ? coalesce(r.e.responseElements.accessKey.accessKeyId, r.e.responseElements.credentials.accessKeyId)
                : !has(r.type.field) ? r.type.prefix : coalesce(r.given[r.type.field]) == null ? null
                : r.type.prefix == "" ? r.given[r.type.field] : r.type.prefix + r.given[r.type.field].lowerAscii()}))
              .map(r, {
                "id": r.e.eventID, "time": r.e.eventTime, "user": r.user.truncate(200),
                "target": r.target.lowerAscii() in ["", r.user.lowerAscii()] ? null : r.target.lowerAscii() == coalesce(steps.user, "").lowerAscii() ? steps.user : r.target.truncate(600),
                "kind": coalesce(r.type.kind, r.e.eventName in steps.reads ? "read" : coalesce(r.e.readOnly, true) || r.service == "signin" ? "other" : "changed"),
                "proof": r.is_federated ? "federation" : coalesce(r.type.proof),
                "text": coalesce(r.type.kind) == "sign_in" ? "signed in to the console"
                  + (r.is_federated ? " in the session " + coalesce(r.e.userIdentity.arn, "unknown").extract("[^/]*$").truncate(100) : "") : ((r.is_refused ? "failed to call " : "called ") + r.service + ":" + r.e.eventName
                  + [coalesce(r.e.errorCode, r.thing, r.given.secretId, r.given.bucketName, r.given.name,
                    coalesce(r.e.readOnly, true) ? null : r.named)].map(t, t == null ? "" : " (" + toText(t) + ")")[0]).truncate(200),
                "address": coalesce(r.e.userIdentity.invokedBy) in [null, "signin.amazonaws.com"] ? canonical("ip", coalesce(r.e.sourceIPAddress, "")) : null,
                "key": coalesce(r.e.userIdentity.accessKeyId, "").extract("^\\w+$"),
                "access": !has(r.type.access) ? null : {"kind": r.type.access, "id": r.thing, "is_dangerous": coalesce(r.thing, "").matches(":aws:policy/(Administrator|IAMFull|PowerUser)Access$")}})}
      global: {<<: *history, api: cloudtrail_global}
      sign_ins: {result: '${has(with.key) || coalesce(steps.who.kind) == "Role" ? [] : steps.lookups.take(1)}'}
      # The console's global sign-in is recorded in one of these regions or in IAM's, whichever regions the account allows.
      in_ohio: &elsewhere {<<: *history, foreach: {in: steps.sign_ins, as: lookup}, api: cloudtrail_in_us-east-2}
      in_oregon: {<<: *elsewhere, api: cloudtrail_in_us-west-2}
      in_stockholm: {<<: *elsewhere, api: cloudtrail_in_eu-north-1}
      in_sydney: {<<: *elsewhere, api: cloudtrail_in_ap-southeast-2}
      elsewhere: {result: "${steps.in_ohio + steps.in_oregon + steps.in_stockholm + steps.in_sydney}"}
      home: {result: "${steps.regional + steps.global}"}
      sessions: {result: '${steps.home.flatten().map(page, page.sessions).flatten().distinct().map(name, {"by": "Username", "value": name, "pages": 10})}'}
      regional_sessions: {<<: *history, foreach: {in: steps.sessions.take(10), as: lookup}}
      global_sessions: {<<: *history, foreach: {in: steps.sessions.take(10), as: lookup}, api: cloudtrail_global}
      found:
        result: >-
          ${[steps.home + steps.elsewhere + steps.regional_sessions + steps.global_sessions].map(lookups,
            [lookups.flatten().map(page, page.records).flatten().distinct()].map(records, [records.map(r, r.time).sort()].map(times, {
              "records": records.filter(r, size(times) <= 3000 || r.time >= times[size(times) - 3000]).take(3500),
              "truncated": size(times) > 3000 || size(steps.sessions) > 10 || lookups.exists(lookup, lookup.all(page, page.has_more)),
              "console_since": lookups.flatten().map(page, page.console_since).flatten().distinct()})))[0][0][0]}
      lacks_sign_in:  # A session of the console lasts twelve hours at most.
        result: >-
          ${size(steps.sign_ins) > 0 && [steps.found.records.map(r, r.kind == "sign_in", unixMillis(r.time))].all(times, steps.found.console_since
            .exists(began, began - 43200000 >= unixMillis(with.since) && !times.exists(time, time <= began + 60000 && time >= began - 43200000)))}
      known_as:
        result: '${!has(with.key) ? steps.user : coalesce(steps.found.records[0].user, steps.owner == null ? null : "user/" + steps.owner, steps.who.user)}'
      gaps:
        result:
          - when: ${steps.elsewhere.flatten().exists(page, page.is_denied)}
            gap:
              code: denied
              text: Sign-ins to the console were not read in full. Allow the connection cloudtrail:LookupEvents in us-east-2, us-west-2, eu-north-1 and ap-southeast-2.
          - when: ${steps.lacks_sign_in}
            gap:
              code: unsupported
              text: The user has used the console, but the regions that were read lack some of those sign-ins. Treat the password as stolen, or look for them in your trail.
          - when: ${(steps.home + steps.regional_sessions + steps.global_sessions).flatten().exists(page, page.is_denied)}
            gap: {code: denied, text: "CloudTrail's history was not read in full. Allow the connection cloudtrail:LookupEvents in its region and in us-east-1."}
          - when: ${steps.known_as == null && coalesce(steps.named, []).exists(n, coalesce(n.is_denied, false))}
            gap: {code: denied, text: "AWS did not say whether it has this account. Allow the connection iam:GetUser and iam:GetRole."}
          - when: ${has(with.address) && !has(with.user) && !has(with.key)}
            gap: {code: unsupported, text: "CloudTrail's history cannot be searched by address, so other keys that the address used are unknown. Search your trail with Athena or a SIEM."}
          - when: ${steps.known_as != null && toText(settings.all_regions_connected) != "true"}
            gap:
              code: other_regions
              text: CloudTrail was read only in IAM's region, in those of the console's sign-in, and in those that have a connection. Connect each region that the account allows, and set `all_regions_connected`.
          - when: ${size(steps.lookups) > 0 && timestamp(call.now) - timestamp(with.since) > duration("90d")}
            gap: {code: retention, text: CloudTrail's history covers 90 days. Look for older activity in your trail.}
    output:
      records: ${steps.found.records}
      truncated: ${steps.found.truncated}
      user: ${steps.known_as}
      tenant: ${steps.caller.account}
      delay_ms: 900000
      gaps: ${steps.gaps.map(g, g.when, g.gap)}

  identity.list_access:
    steps:
      caller: *caller
      named: *named
      who: *who
      lists:
        <<: &lists
          <<: *iam_read
          foreach: {in: "[steps.calls.list]", as: list}
          form:
            <<: &of_who
              Version: *iam_version
              UserName: '${steps.who.kind == "User" ? steps.who.name : null}'
              RoleName: '${steps.who.kind == "Role" ? steps.who.name : null}'
            Action: ${list}
            MaxItems: '${list == "GetLoginProfile" ? null : 1000}'  # IAM's quotas allow far fewer.
          accept: *no_entity
          errors: [{when: response.text.contains("<IsTruncated>true<"), code: too_large, message: "IAM has cut the answer to ${list} short"}]
          result: >-
            ${response.status == 403 ? [{"denied": list}] : response.status == 404 ? [] : [response.json[list + "Response"]].map(answer, coalesce(answer[list + "Result"], {})).map(r,
              coalesce(r.AccessKeyMetadata, []).map(k, k.Status == "Active", {"kind": "key", "id": k.AccessKeyId, "created": coalesce(k.CreateDate), "removal": "disable"})
              + coalesce(r.AttachedPolicies, []).map(p, {"kind": "role", "id": p.PolicyArn, "name": p.PolicyName, "removal": "disable",
                "is_dangerous": p.PolicyArn.matches(":aws:policy/(Administrator|IAMFull|PowerUser)Access$")})
              + coalesce(r.Groups, []).map(g, {"kind": "role", "id": "group/" + g.GroupName.lowerAscii(), "name": g.GroupName, "removal": "disable"})
              + coalesce(r.PolicyNames, []).map(p, {"kind": "role", "id": "inline/" + p.lowerAscii(), "name": p, "removal": "delete"})
              + coalesce(r.MFADevices, []).map(d, {"kind": "factor", "id": d.SerialNumber, "created": coalesce(d.EnableDate), "removal": "delete"})
              + (has(r.LoginProfile) ? [{"kind": "token", "id": "login-profile", "name": "console password", "created": coalesce(r.LoginProfile.CreateDate), "removal": "delete"}] : []))[0]}
        foreach:
          as: list
          in: >-
            steps.who == null ? [] : ["ListAttached" + steps.who.kind + "Policies", "List" + steps.who.kind + "Policies"]
            + (steps.who.kind == "User" ? ["ListAccessKeys", "ListGroupsForUser", "ListMFADevices", "GetLoginProfile"] : [])
        accept: *absent_or_denied
      is_disabled:
        <<: &denies_all  # An intruder can give another policy this name, so its words are compared. IAM percent-encodes it.
          <<: *iam_read
          when: steps.who != null && !steps.who.is_reserved
          form: {<<: *of_who, Action: "Get${steps.who.kind}Policy", PolicyName: CordonDenyAll}
          accept: *no_entity
          result: >-
            ${response.status == 403 ? null : response.status == 200 && ["Get" + steps.who.kind + "Policy"].all(name,
              coalesce(response.json[name + "Response"][name + "Result"].PolicyDocument, "").matches("^(\\W|%..|Version|2012-10-17|Statement|Effect|Deny|Action|Resource)*$"))}
        accept: *absent_or_denied
      is_own: {when: steps.who != null, result: "${steps.who.user == steps.caller.user}"}
      is_root: {result: '${with.user == "root/" + steps.caller.account}'}
    output:
      # AWS does not say which key has signed a request, so each key of the connection's user may be its own.
      access: >-
        ${steps.lists.flatten().map(a, has(a.id) && !(a.id == "inline/cordondenyall" && steps.is_disabled == true),
          a.merge({"is_own": steps.is_own && a.kind in ["key", "role"], "removal": steps.who.is_reserved ? "manual" : a.removal}))
        + (coalesce(steps.who.kind) == "Role" ? [{"kind": "role", "id": "trust-policy", "name": "trust policy", "removal": "manual"}] : [])}
      truncated: false
      user: "${steps.is_root ? with.user : coalesce(steps.who.user)}"
      is_disabled: ${steps.is_disabled}
      is_own: ${steps.is_own}
      gaps: >-
        ${steps.is_root ? [{"code": "unsupported", "text": "IAM does not list the keys and factors of the root user. Sign in as that user, and check them."}]
        : steps.lists.flatten().map(a, has(a.denied), {"code": "denied", "text": "A part of the account's access at AWS was not listed. Allow the connection iam:" + a.denied + "."})}

  identity.disable_access:
    steps:
      verb: {result: disable}
      <<: &change_access
        caller: *caller
        named: *named
        who: *who
        known: &who_known {when: steps.who == null, fail: {code: not_found, message: "this account of AWS has no IAM user or role ${with.user}"}}
        changeable: &changeable {when: steps.who.is_reserved, fail: *reserved}
        calls: &calls
          result: >-
            ${with.kind == "role" && with.id.startsWith("arn:")
              ? {"list": "ListAttached" + steps.who.kind + "Policies", "disable": "Detach" + steps.who.kind + "Policy", "enable": "Attach" + steps.who.kind + "Policy"}
            : with.kind == "role" && with.id.startsWith("inline/") ? {"list": "List" + steps.who.kind + "Policies", "delete": "Delete" + steps.who.kind + "Policy"}
            : steps.who.kind != "User" ? {}
            : with.kind == "role" && with.id.startsWith("group/") ? {"list": "ListGroupsForUser", "disable": "RemoveUserFromGroup", "enable": "AddUserToGroup"}
            : with.kind == "key" && !with.id.startsWith("ASIA") ? {"list": "ListAccessKeys", "disable": "UpdateAccessKey", "enable": "UpdateAccessKey"}
            : with.kind == "factor" ? {"list": "ListMFADevices", "delete": "DeactivateMFADevice"}
            : with.kind == "token" ? {"list": "GetLoginProfile", "delete": "DeleteLoginProfile"} : {}}
        supported:
          when: "!(steps.verb in steps.calls)"
          fail: {code: unsupported, message: "AWS cannot ${steps.verb} this ${with.kind}; identity.list_access says how to remove each entry"}
        before: *lists
        entry: {result: "${coalesce(steps.before[0].filter(a, a.id.lowerAscii() == with.id.lowerAscii())[0])}"}
        change:
          <<: *query
          when: (steps.entry == null) == (steps.verb == "enable")
          api: iam
          form:
            <<: *of_who
            Action: ${steps.calls[steps.verb]}
            PolicyArn: '${with.kind == "role" ? with.id.extract("^arn:.*") : null}'
            PolicyName: '${with.id.startsWith("inline/") ? steps.entry.name : null}'
            GroupName: '${with.id.startsWith("group/") ? coalesce(steps.entry.name, with.id.substring(6)) : null}'
            SerialNumber: '${with.kind == "factor" ? with.id : null}'
            AccessKeyId: '${with.kind == "key" ? with.id : null}'
            Status: '${with.kind != "key" ? null : steps.verb == "enable" ? "Active" : "Inactive"}'
          accept: steps.verb != "enable" && response.status == 404 && response.text.contains("NoSuchEntity")
        shown:
          <<: *iam_read
          form: {<<: *of_who, Action: "${steps.calls.list}", MaxItems: '${with.kind == "token" ? null : 1000}'}
          accept: *no_entity
          poll:
            <<: *soon
            until: >-
              (steps.verb == "enable") == (with.kind == "token" ? response.status == 200 && with.id == "login-profile"
              : with.kind == "key" ? coalesce(response.json.ListAccessKeysResponse.ListAccessKeysResult.AccessKeyMetadata, []).exists(k, k.AccessKeyId == with.id && k.Status == "Active")
              : response.text.lowerAscii().contains((with.id.startsWith("group/") ? "<groupname>" : with.id.startsWith("inline/") ? "<member>" : ">")
                + with.id.extract("^(?:group/|inline/)?(.*)").lowerAscii() + "<"))
    output: {was_inactive: "${steps.entry == null}"}

  identity.enable_access:
    steps: {verb: {result: enable}, <<: *change_access}
    output: {was_inactive: "${steps.entry == null}"}

  identity.delete_access:
    warning: an inline policy is deleted whole, even if the intruder has only changed it
    steps: {verb: {result: delete}, <<: *change_access}
    output: {was_inactive: "${steps.entry == null}"}

  identity.revoke_sessions:
    warning: every program with a session of this user or role fails until it gets a new one. Access keys still work
    steps:
      caller: *caller
      named: *named
      who: *who
      known: *who_known
      changeable: *changeable
      document: *older_sessions
      put: {<<: *query, api: iam, form: {<<: *of_who, Action: "Put${steps.who.kind}Policy", PolicyName: CordonDenyOlderSessions, PolicyDocument: "${toJson(steps.document)}"}}
      stored: {<<: *policy, form: {<<: *of_who, Action: "Get${steps.who.kind}Policy", PolicyName: CordonDenyOlderSessions}, poll: {<<: *soon, until: response.status == 200}}
    output: {user: "${with.user}"}

  account.disable:
    warning: every program that works as this user or role fails
    steps:
      caller: *caller
      named: *named
      who: *who
      known: *who_known
      changeable: *changeable
      other:
        when: steps.who.user == steps.caller.user
        fail: {code: refused, message: "the connection works as ${steps.who.user}, and could not undo this; give it other credentials first"}
      before: *denies_all
      document: {result: {Version: "2012-10-17", Statement: [{Effect: Deny, Action: "*", Resource: "*"}]}}
      put: {<<: *query, api: iam, form: {<<: *of_who, Action: "Put${steps.who.kind}Policy", PolicyName: CordonDenyAll, PolicyDocument: "${toJson(steps.document)}"}}
      stored: {<<: *denies_all, poll: {<<: *soon, until: response.status == 200}}
    output: {user: "${with.user}", disabled: true, was_disabled: "${steps.before}"}

  account.enable:
    steps:
      caller: *caller
      named: *named
      who: *who
      known: *who_known
      changeable: *changeable
      before: *denies_all
      delete: {<<: *query, api: iam, form: {<<: *of_who, Action: "Delete${steps.who.kind}Policy", PolicyName: CordonDenyAll}, accept: *no_entity}
      deleted: {<<: *denies_all, poll: {<<: *soon, until: response.status == 404}}
    output: {user: "${with.user}", enabled: true, was_disabled: "${steps.before}"}

examples:
  the key works:
    action: preflight
    exchanges:
      - request: &post {method: POST}
        response: {body: "<GetCallerIdentityResponse><GetCallerIdentityResult><Arn>arn:aws:iam::111122223333:user/cordon</Arn></GetCallerIdentityResult></GetCallerIdentityResponse>"}
      - {request: *post, response: {body: <DescribeInstancesResponse/>}}
      - &none {request: *post, response: {status: 404, body: <ErrorResponse><Error><Code>NoSuchEntity</Code></Error></ErrorResponse>}}
  the queue is read until it is empty:
    action: alerts/guardduty
    settings: &queue {queue_url: "https://sqs.example/111122223333/findings"}
    exchanges:
      - {request: *post, response: {json: {Messages: [{Body: "{}", ReceiptHandle: r1}]}}}
      - {request: *post, response: {json: {}}}
    output: {alerts: [{record: "{}"}], more: false, receipt: [[{ReceiptHandle: r1}]]}
  stored messages are deleted:
    action: acknowledge/guardduty
    settings: *queue
    with: {receipt: [&entries [{Id: a, ReceiptHandle: r1}]]}
    exchanges: [{request: {method: POST, json: {Entries: *entries}}, response: {json: {Successful: [{Id: a}]}}}]
  findings come in pages:
    action: alerts/security_hub
    with: {since: "2025-12-31T23:00:00.000Z", until: "2026-01-01T00:00:00.000Z"}
    exchanges:
      - {request: {method: POST, path: /findings}, response: {json: {Findings: [], NextToken: n1}}}
      - {request: {method: POST, json: {NextToken: n1}}, response: {json: {Findings: [{ProductArn: p, Id: f, UpdatedAt: t}]}}}
    output: {alerts: [{id: p f t}]}
  IAM shows a disabled key late:
    action: aws.disable_key
    with: &key {key_id: AKIAIOSFODNN7EXAMPLE}
    exchanges:
      - &owner
        request: *post
        response: {body: <GetAccessKeyLastUsedResponse><GetAccessKeyLastUsedResult><UserName>deploy</UserName></GetAccessKeyLastUsedResult></GetAccessKeyLastUsedResponse>}
      - &active
        request: *post
        response:
          body: <ListAccessKeysResponse><ListAccessKeysResult><AccessKeyMetadata><member><AccessKeyId>AKIAIOSFODNN7EXAMPLE</AccessKeyId>
            <Status>Active</Status></member></AccessKeyMetadata></ListAccessKeysResult></ListAccessKeysResponse>
      - {request: {method: POST, form: {UserName: deploy, Status: Inactive}}, response: {body: <UpdateAccessKeyResponse/>}}
      - *active
      - &inactive
        request: *post
        response:
          body: <ListAccessKeysResponse><ListAccessKeysResult><AccessKeyMetadata><member><AccessKeyId>AKIAIOSFODNN7EXAMPLE</AccessKeyId>
            <Status>Inactive</Status></member></AccessKeyMetadata></ListAccessKeysResult></ListAccessKeysResponse>
    output: {user: deploy, was_disabled: false}
  IAM throttles with 400:
    action: aws.disable_key
    with: *key
    exchanges: [{request: *post, response: {status: 400, body: <ErrorResponse><Error><Code>Throttling</Code><Message>Rate exceeded</Message></Error></ErrorResponse>}}]
    error: {code: rate_limited, message: "Throttling: Rate exceeded"}
  a key is enabled:
    action: aws.enable_key
    with: *key
    exchanges: [*owner, *inactive, {request: {method: POST, form: {Status: Active}}, response: {body: <UpdateAccessKeyResponse/>}}, *active]
  the sessions of a role are denied:
    action: aws.deny_sessions
    with: {kind: role, name: web}
    exchanges:
      - *none
      - {request: {method: POST, form: {Action: PutRolePolicy, RoleName: web, UserName: null}}, response: {body: <PutRolePolicyResponse/>}}
      - {request: *post, response: {body: <GetRolePolicyResponse/>}}
    output: {was_denied: false}
  the sessions of a user are allowed:
    action: aws.allow_sessions
    with: {kind: user, name: deploy}
    exchanges:
      - {request: {method: POST, form: {Action: GetUser, PolicyName: null}}, response: {body: <GetUserResponse/>}}
      - {request: *post, response: {body: <GetUserPolicyResponse/>}}
      - {request: {method: POST, form: {Action: DeleteUserPolicy, UserName: deploy}}, response: {body: <DeleteUserPolicyResponse/>}}
      - *none
  the first isolation in a VPC makes the group:
    action: host.isolate
    with: &instance {device: i-0123abcd}
    exchanges:
      - &connected
        request: *post
        response:
          body: <DescribeNetworkInterfacesResponse><networkInterfaceSet><item><networkInterfaceId>eni-1</networkInterfaceId><vpcId>vpc-1</vpcId>
            <attachment><instanceId>i-0123abcd</instanceId></attachment><groupSet><item><groupId>sg-1</groupId><groupName>web</groupName></item>
            <item><groupId>sg-2</groupId><groupName>ssh</groupName></item></groupSet></item></networkInterfaceSet></DescribeNetworkInterfacesResponse>
      - {request: *post, response: {body: <DescribeSecurityGroupsResponse><securityGroupInfo/></DescribeSecurityGroupsResponse>}}
      - {request: {method: POST, form: {Action: CreateSecurityGroup, VpcId: vpc-1}}, response: {body: <CreateSecurityGroupResponse/>}}
      - request: *post
        response:
          body: <DescribeSecurityGroupsResponse><securityGroupInfo><item><groupId>sg-9</groupId><ipPermissions/><ipPermissionsEgress><item><ipProtocol>-1</ipProtocol>
            <ipRanges><item><cidrIp>0.0.0.0/0</cidrIp></item></ipRanges><ipv6Ranges><item><cidrIpv6>::/0</cidrIpv6></item></ipv6Ranges>
            </item></ipPermissionsEgress></item></securityGroupInfo></DescribeSecurityGroupsResponse>
      - {request: {method: POST, form: {IpPermissions.1.Ipv6Ranges.1.CidrIpv6: "::/0"}}, response: {body: <RevokeSecurityGroupEgressResponse/>}}
      - {request: *post, response: {body: <DescribeSecurityGroupsResponse><securityGroupInfo><item><groupId>sg-9</groupId></item></securityGroupInfo></DescribeSecurityGroupsResponse>}}
      - {request: {method: POST, form: {Tag.1.Value: sg-1 sg-2}}, response: {body: <CreateTagsResponse/>}}
      - {request: {method: POST, form: {SecurityGroupId.1: sg-9}}, response: &modified {body: <ModifyNetworkInterfaceAttributeResponse/>}}
      - &isolated
        request: *post
        response:
          body: <DescribeNetworkInterfacesResponse><networkInterfaceSet><item><networkInterfaceId>eni-1</networkInterfaceId><vpcId>vpc-1</vpcId>
            <attachment><instanceId>i-0123abcd</instanceId></attachment><groupSet><item><groupId>sg-9</groupId><groupName>cordon-isolation</groupName></item></groupSet>
            <tagSet><item><key>cordon:groups</key><value>sg-1 sg-2</value></item></tagSet></item></networkInterfaceSet></DescribeNetworkInterfacesResponse>
    output: {isolated: true, was_isolated: false}
  a wildcard isolates nothing:
    action: host.isolate
    with: {device: "i-*"}
    exchanges: [*connected]
    error: not_found
  the groups come back:
    action: host.release
    with: *instance
    exchanges:
      - *isolated
      - {request: {method: POST, form: {SecurityGroupId.1: sg-1, SecurityGroupId.2: sg-2}}, response: *modified}
      - *connected
      - {request: {method: POST, form: {Action: DeleteTags}}, response: {body: <DeleteTagsResponse/>}}
    output: {was_isolated: true}
  snapshots are taken:
    action: aws.snapshot_volumes
    with: {instance: i-0123abcd}
    exchanges:
      - {request: *post, response: {body: <DescribeSnapshotsResponse><snapshotSet/></DescribeSnapshotsResponse>}}
      - {request: *post, response: {body: <CreateSnapshotsResponse><snapshotSet><item><snapshotId>snap-1</snapshotId></item></snapshotSet></CreateSnapshotsResponse>}}
      - request: *post
        response:
          body: <DescribeSnapshotsResponse><snapshotSet><item><snapshotId>snap-1</snapshotId><volumeId>vol-1</volumeId><status>completed</status>
            </item></snapshotSet></DescribeSnapshotsResponse>
    output: {snapshots: [{id: snap-1, volume: vol-1}]}
  a key did more than the limit:
    action: aws.key_activity
    with: {<<: *key, limit: 1}
    exchanges:
      - request: {method: POST, json: {StartTime: 1766620800}}
        response: &page
          json:
            Events: [{CloudTrailEvent: '{"eventTime": "2025-12-31T22:00:00Z", "eventSource": "iam.amazonaws.com", "eventName": "CreateUser", "sourceIPAddress": "203.0.113.9"}'}]
            NextToken: n1
      - {request: {method: POST, json: {StartTime: 1766620800, NextToken: n1}}, response: *page}
    output: {events: [{name: CreateUser, address: 203.0.113.9}], truncated: true}
# Runs do not carry what follows, up to `examples` or the end.
  a key is still disabled: {action: read_back/aws.disable_key, with: *key, exchanges: [*owner, *inactive], output: {state: in_force}}
  somebody has enabled a key: {action: read_back/aws.disable_key, with: *key, exchanges: [*owner, *active], output: {state: absent}}
  a key was deleted: {action: read_back/aws.disable_key, with: *key, exchanges: [*none], output: {state: gone}}
  somebody has connected an instance: {action: read_back/host.isolate, with: *instance, exchanges: [*connected], output: {state: absent}}
  an instance is still isolated: {action: read_back/host.isolate, with: *instance, exchanges: [*isolated], output: {state: in_force}}
  a key has made another key:
    action: identity.activity
    with: {key: AKIAIOSFODNN7EXAMPLE, <<: &day {since: "2025-12-31T00:00:00Z", until: "2026-01-01T00:00:00Z"}}
    exchanges:
      - &me
        request: {method: POST}
        response:
          body: <GetCallerIdentityResponse><GetCallerIdentityResult><Account>111122223333</Account><Arn>arn:aws:iam::111122223333:user/cordon</Arn>
            </GetCallerIdentityResult></GetCallerIdentityResponse>
      - *owner
      - {request: {method: POST}, response: {status: 400, json: {__type: ThrottlingException}}}
      - &quiet {request: {method: POST}, response: {json: {Events: []}}}
      - &busy
        request: {method: POST}
        response:
          json:
            Events:
              - CloudTrailEvent: >-
                  {"eventID": "e1", "eventTime": "2025-12-31T22:00:00Z", "eventSource": "iam.amazonaws.com", "eventName": "CreateAccessKey", "sourceIPAddress": "203.0.113.9",
                  "userIdentity": {"type": "IAMUser", "userName": "deploy"}, "requestParameters": {"userName": "backup"}, "responseElements": {"accessKey": {"accessKeyId": "AKIA2"}}}
              - CloudTrailEvent: >-
                  {"eventID": "e2", "eventTime": "2025-12-31T21:00:00Z", "eventSource": "sts.amazonaws.com", "eventName": "AssumeRole", "sourceIPAddress": "AWS Internal",
                  "userIdentity": {"type": "IAMUser", "userName": "deploy"}, "requestParameters": {"roleArn": "arn:aws:iam::111122223333:role/shop/web"},
                  "responseElements": {"credentials": {"accessKeyId": "ASIA3"}, "assumedRoleUser": {"arn": "arn:aws:sts::111122223333:assumed-role/web/s1"}}}
    output:
      user: user/deploy
      tenant: "111122223333"
      records:
        - {kind: added, target: user/backup, address: 203.0.113.9, access: {kind: key, id: AKIA2}}
        - {kind: assumed, target: role/web, address: null, access: {id: ASIA3}}
      gaps: [{code: other_regions}]
  a role's calls are found by its sessions:
    action: identity.activity
    settings: {all_regions_connected: true}
    with: {<<: *day, user: web}
    exchanges:
      - *me
      - *none
      - {request: {method: POST}, response: {body: "<GetRoleResponse><GetRoleResult><Role><Arn>arn:aws:iam::111122223333:role/shop/web</Arn></Role></GetRoleResult></GetRoleResponse>"}}
      - *busy
      - *quiet
      - *busy
      - *quiet
      - {<<: *quiet, request: {method: POST, json: {LookupAttributes: [{AttributeKey: Username, AttributeValue: s1}]}}}
      - *quiet
    output: {user: role/web, records: [{id: e2}], gaps: []}
  sign-ins are read in the regions of the console, and a missing one is a gap:
    action: identity.activity
    settings: {all_regions_connected: true}
    with: {<<: *day, user: user/deploy}
    exchanges:
      - *me
      - {request: {method: POST}, response: {body: <GetUserResponse><GetUserResult><User><UserName>deploy</UserName></User></GetUserResult></GetUserResponse>}}
      - request: {method: POST}
        response:
          json:
            Events:
              - CloudTrailEvent: >-
                  {"eventID": "e3", "eventTime": "2025-12-31T22:00:00Z", "eventSource": "ec2.amazonaws.com", "eventName": "ModifySnapshotAttribute", "readOnly": false,
                  "sessionCredentialFromConsole": "true", "requestParameters": {"attributeType": "x", "snapshotId": "snap-1"},
                  "userIdentity": {"type": "IAMUser", "userName": "deploy", "sessionContext": {"attributes": {"creationDate": "2025-12-31T21:00:00Z"}}}}
      - {request: {method: POST}, response: {json: {Events: []}}}
      - {request: {method: POST}, response: {json: {Events: []}}}
      - {request: {method: POST}, response: {json: {Events: []}}}
      - {request: {method: POST}, response: {json: {Events: []}}}
      - {request: {method: POST}, response: {status: 400, json: {__type: AccessDeniedException}}}
      - request: {method: POST}
        response:
          json:
            Events:
              - CloudTrailEvent: >-
                  {"eventID": "e4", "eventTime": "2025-12-31T01:00:00Z", "eventSource": "signin.amazonaws.com", "eventName": "ConsoleLogin",
                  "userIdentity": {"type": "IAMUser", "userName": "deploy"}}
      - {request: {method: POST}, response: {json: {Events: []}}}
    output:
      records: [{kind: changed, text: "called ec2:ModifySnapshotAttribute (snap-1)"}, {kind: sign_in, proof: null}]
      gaps: [{code: denied}, {code: unsupported}]
  a federated sign-in has no password:
    action: identity.activity
    with: {<<: *day, key: AKIAIOSFODNN7EXAMPLE}
    exchanges:
      - *me
      - *owner
      - {request: {method: POST}, response: {json: {Events: []}}}
      - request: {method: POST}
        response:
          json:
            Events:
              - CloudTrailEvent: >-
                  {"eventID": "e5", "eventTime": "2025-12-31T01:00:00Z", "eventSource": "signin.amazonaws.com", "eventName": "ConsoleLogin",
                  "userIdentity": {"type": "AssumedRole", "arn": "arn:aws:sts::111122223333:assumed-role/web/a@corp.example"}}
    output: {records: [{kind: sign_in, user: role/web, proof: federation, text: signed in to the console in the session a@corp.example}]}
  a key of another account:
    action: identity.activity
    with: {<<: *day, key: ASIAIOSFODNN7EXAMPLE, user: web}
    exchanges:
      - *me
      - {request: {method: POST}, response: {body: <GetAccessKeyInfoResponse><GetAccessKeyInfoResult><Account>444455556666</Account></GetAccessKeyInfoResult></GetAccessKeyInfoResponse>}}
    output: {user: null, records: [], gaps: []}
  an address cannot be searched: {action: identity.activity, with: {<<: *day, address: 203.0.113.9}, exchanges: [*me], output: {gaps: [{code: unsupported}]}}
  one list may not be read:
    action: identity.list_access
    with: {user: user/Deploy}
    exchanges:
      - *me
      - &deploy {request: {method: POST}, response: {body: <GetUserResponse><GetUserResult><User><UserName>deploy</UserName></User></GetUserResult></GetUserResponse>}}
      - {request: {method: POST}, response: {status: 403, body: <ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>}}
      - &inline
        request: {method: POST}
        response: {body: <ListUserPoliciesResponse><ListUserPoliciesResult><PolicyNames><member>Extra</member></PolicyNames></ListUserPoliciesResult></ListUserPoliciesResponse>}
      - *active
      - {request: {method: POST}, response: {body: <ListGroupsForUserResponse/>}}
      - {request: {method: POST}, response: {body: <ListMFADevicesResponse/>}}
      - *none
      - *none
    output: {user: user/deploy, is_disabled: false, access: [{id: inline/extra, removal: delete}, {kind: key, removal: disable}], gaps: [{code: denied}]}
  a listed key is disabled:
    action: identity.disable_access
    with: &listed_key {user: user/deploy, kind: key, id: AKIAIOSFODNN7EXAMPLE}
    exchanges: [*me, *deploy, *active, {request: {method: POST, form: {Status: Inactive}}, response: {body: <UpdateAccessKeyResponse/>}}, *active, *inactive]
    output: {was_inactive: false}
  a listed key is enabled:
    action: identity.enable_access
    with: *listed_key
    exchanges: [*me, *deploy, *inactive, {request: {method: POST, form: {Status: Active}}, response: {body: <UpdateAccessKeyResponse/>}}, *active]
  a listed key works again: {action: read_back/identity.disable_access, with: *listed_key, exchanges: [*me, *deploy, *active], output: {state: absent}}
  an inline policy is deleted:
    action: identity.delete_access
    with: {user: user/deploy, kind: role, id: inline/extra}
    exchanges:
      - *me
      - *deploy
      - *inline
      - {request: {method: POST, form: {Action: DeleteUserPolicy, PolicyName: Extra}}, response: {body: <DeleteUserPolicyResponse/>}}
      - *inline
      - {request: {method: POST}, response: {body: <ListUserPoliciesResponse/>}}
  a user is denied everything:
    action: account.disable
    with: {user: user/deploy}
    exchanges:
      - *me
      - *deploy
      - *none
      - {request: {method: POST, form: {PolicyName: CordonDenyAll}}, response: {body: <PutUserPolicyResponse/>}}
      - &stored {request: {method: POST}, response: {body: <GetUserPolicyResponse/>}}
    output: {was_disabled: false}
  a user may work again:
    action: account.enable
    with: {user: user/deploy}
    exchanges: [*me, *deploy, *stored, {request: {method: POST, form: {Action: DeleteUserPolicy}}, response: {body: <DeleteUserPolicyResponse/>}}, *none]
  somebody has rewritten the denial:
    action: read_back/account.disable
    with: {user: user/deploy}
    exchanges:
      - *me
      - *deploy
      - {request: {method: POST}, response: {body: <GetUserPolicyResponse><GetUserPolicyResult><PolicyDocument>%22Effect%22%3A%22Allow%22</PolicyDocument></GetUserPolicyResult></GetUserPolicyResponse>}}
    output: {state: absent}
  the sessions of a user are revoked:
    action: identity.revoke_sessions
    with: {user: "arn:aws:iam::111122223333:user/ci/deploy"}
    exchanges: [*me, *deploy, {request: {method: POST, form: {UserName: deploy, PolicyName: CordonDenyOlderSessions}}, response: {body: <PutUserPolicyResponse/>}}, *stored]
  a role of Identity Center cannot be changed: {action: aws.deny_sessions, with: {kind: role, name: AWSReservedSSO_Admin_1}, error: unsupported}

read_back:
  account.disable:
    steps: {caller: *caller, named: *named, who: *who, is_disabled: *denies_all}
    output: {state: '${steps.who == null ? "gone" : steps.is_disabled ? "in_force" : "absent"}'}
  identity.disable_access:
    steps: {caller: *caller, named: *named, who: *who, calls: {<<: *calls, when: steps.who != null}, active: {<<: *lists, when: steps.who != null}}
    output: {state: '${steps.who == null ? "gone" : steps.active[0].exists(a, a.id.lowerAscii() == with.id.lowerAscii()) ? "absent" : "in_force"}'}
  aws.disable_key:
    steps:
      user:
        <<: *key_user
        accept: *no_entity
        result: "${response.status == 404 ? null : response.json.GetAccessKeyLastUsedResponse.GetAccessKeyLastUsedResult.UserName}"
      status: {<<: *key_status, when: steps.user != null}
    output: {state: '${steps.user == null ? "gone" : steps.status == "Active" ? "absent" : "in_force"}'}
  host.isolate:  # Responders may have added groups beside ours.
    steps:
      interfaces: {<<: *interfaces, errors: [{when: "response.status == 200 && !has(response.json.DescribeNetworkInterfacesResponse)", code: bad_answer, message: this is not EC2}]}
    output: {state: '${size(steps.interfaces) == 0 ? "gone" : steps.interfaces.all(i, i.has_group) ? "in_force" : "absent"}'}
