# Answers a leaked AWS access key. Once somebody approves, it disables the key, denies the sessions that were made with it,
# and isolates the instance that the finding names. A rollback restores all three.
playbook: leaked-credential
version: 2
info: {attack: [T1078.004, T1552], category: containment, impact: 60, owner: soc, description: Disable a leaked AWS access key}
triggers:
  - event: detection_finding
    when: coalesce(event.severity_id, 0) >= 3 && coalesce(event.evidences[0].user.credential_uid, "").matches("^AKIA[A-Z0-9]{16}$")
    dedupe: {key: "${event.evidences[0].user.credential_uid}", window: 4h}
inputs:
  key_id:     {type: string, from: "${event.evidences[0].user.credential_uid}"}
  instance:   {type: string, default: "", from: '${coalesce(event.resources[0].uid, "")}'}   # empty: none is isolated
  connection: {type: string, default: aws}
limits: {timeout: 12h}
defaults:
  on_coordinator:
    retry: {max: 3, initial: 2s, when: 'error.code in ["rate_limited", "unavailable", "unreachable"]'}
steps:
  incident:
    do: incident.open
    with: {title: "The access key ${inputs.key_id} may have leaked", category: credential_access, dedupe_key: "${inputs.key_id}"}
    on_failure: continue
  activity:
    do: aws.key_activity
    with: &key {connection: "${inputs.connection}", key_id: "${inputs.key_id}"}
    on_failure: continue
  disable:
    do: aws.disable_key
    with: *key
    gate: &approval {approve: {roles: [incident-commander, approver], expires: 1h}}
  deny_sessions:
    needs: [disable]
    do: aws.deny_sessions
    with: {connection: "${inputs.connection}", kind: user, name: "${steps.disable.output.user}"}
  isolate:
    needs: [deny_sessions]
    when: inputs.instance != ""
    do: host.isolate
    with: {connection: "${inputs.connection}", device: "${inputs.instance}"}
    gate: *approval
outputs:
  activity: >-
    ${steps.activity.status != "succeeded" ? "unknown, because CloudTrail was not read"
    : (steps.activity.coverage.complete ? "" : "at least ") + string(size(steps.activity.output.events)) + " management events in this region. Those of IAM are in us-east-1"}
