# Asks a user whether a login was theirs. Unless they say yes, it ends their sessions and raises an alert.
# An intruder may read the question too, so a yes closes nothing: the first alert stays in its incident.
# The constant `identity_provider` names the connection that ends sessions.
playbook: suspicious-login
version: 1
info: {attack: [T1078], category: credential_access, impact: 30, owner: soc, description: Ask a user about a suspicious login}
triggers:
  - event: detection_finding
    when: >-
      coalesce(event.activity_id, 1) == 1 && "suspicious_login" in coalesce(event.finding_info.types, [])
      && coalesce(event.evidences[0].user.name, "").contains("@") && coalesce(event.evidences[0].src_endpoint.ip) != null
    dedupe: {key: "${event.evidences[0].user.name} ${event.evidences[0].src_endpoint.ip}", window: 12h}
inputs:
  user: {type: email, from: "${event.evidences[0].user.name}"}
  ip:   {type: ip, from: "${event.evidences[0].src_endpoint.ip}"}
  wait: {type: duration, default: 30m}
limits: {timeout: 36h}
let:
  outcome: >-
    steps.ask.status != "succeeded" ? "could not be asked about" : !steps.ask.output.answered ? "has not answered about"
    : steps.ask.output.answer == "yes" ? "confirms" : "denies"
steps:
  ask:
    do: person.ask
    with: {to: "email:${inputs.user}", question: "Did you just sign in as ${inputs.user}?\nThe login came from the address ${inputs.ip}.", expires: "${inputs.wait}"}
    retry: {max: 3, initial: 5s, when: 'error.code in ["rate_limited", "unavailable", "unreachable"]'}
    on_failure: continue
  alert:
    needs: [ask.done]
    when: outcome != "confirms"
    do: alert.raise
    with: {title: "${inputs.user.truncate(120)} ${outcome} a login", severity: '${outcome == "denies" ? "critical" : "high"}', indicator: "${inputs.ip}"}
  sign_out:
    needs: [ask.done]
    when: outcome != "confirms"
    do: identity.revoke_sessions
    with: {connection: "${config.identity_provider}", user: "${inputs.user}"}
outputs:
  outcome: ${inputs.user} ${outcome} the login
