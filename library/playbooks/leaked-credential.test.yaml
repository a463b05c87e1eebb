# Every branch of leaked-credential.
playbook: leaked-credential
fakes:
  incident: {output: {id: INC-1}}
  locate: {output: {connection: member}}
  activity: {output: {events: []}}
  disable: {output: {user: deploy}}
  deny_sessions: {output: {}}
  isolate: {output: {isolated: true, ruleset_sha256: "1111111111111111111111111111111111111111111111111111111111111111"}}
people: {disable: &agreed {by: ann, role: approver, approve: it has leaked}, isolate: *agreed}

cases:
  a finding names the key and an instance:
    event:
      class_uid: 2004
      severity_id: 4
      evidences: [{user: {credential_uid: &key AKIAIOSFODNN7EXAMPLE}}]
      cloud: {account: {uid: "111122223333"}, region: eu-west-1}
      resources: [{type: Instance, uid: i-0123abcd}]
    expect:
      run: succeeded
      asked:
        - {step: locate, with: {account: "111122223333", region: eu-west-1}}
        - {step: disable, with: {connection: member}}
        - {step: deny_sessions, with: {connection: member, name: deploy}}
        - {step: isolate, with: {connection: member, device: i-0123abcd}}

  no other account is asked in place of one without a connection:
    inputs: {key_id: *key, account: "111122223333"}
    fakes: {locate: {error: no_connection}}
    expect: {run: failed, steps: {incident: succeeded}, asked: [{step: activity, times: 0}, {step: disable, times: 0}]}

  a key is disabled although its history cannot be read, and no incident opens:
    inputs: {key_id: *key}
    fakes: {incident: {error: refused}, activity: {error: denied}}
    expect: {run: succeeded, steps: {isolate: skipped}, outputs: {activity: "unknown, because CloudTrail was not read"}}

  nothing changes without approval:
    inputs: {key_id: *key}
    people: {disable: {by: ann, role: approver, deny: it is our scanner}}
    expect: {run: failed, asked: [{action: aws.disable_key, times: 0}]}

  nobody answers about the key:
    inputs: {key_id: *key}
    people: {disable: []}
    expect: {run: failed, approvals: {disable: expired}}

  the instance must stay connected:
    inputs: &both {key_id: *key, instance: i-0123abcd}
    people: {isolate: {by: ann, role: approver, deny: it is the payment gateway}}
    expect: {run: failed, steps: {disable: succeeded}}

  nobody answers about the instance:
    inputs: *both
    people: {isolate: []}
    expect: {run: failed, approvals: {isolate: expired}}
