# Answers a grave alert about a pod or a container, as from Falco. Keeps its evidence, checks it, and cuts it off if the
# check finds a sign of high severity. The isolation outlives the run: a rollback or `cordon lift container` ends it.
playbook: container-response
version: 1
info: {attack: [T1609, T1611], category: containment, impact: 50, owner: soc, description: Examine a pod or a container and cut it off}
triggers:
  - event: detection_finding
    when: >-
      coalesce(event.severity_id, 0) >= 4 && has(event.device) && coalesce(event.evidences[0].container.uid, "") != ""
      && coalesce(event.metadata.product.name, "") != "Cordon"
    dedupe: {key: "${event.evidences[0].container.uid}", window: 10m}
inputs:
  host:                       # the name of a pod, such as shop/web-0, stands for its node
    type: host
    from: >-                  # GuardDuty gives a node's address, which is not enough to change anything there
      ${coalesce(event.resources[0].type, "") == "Pod" && !has(event.device.hostname)
      ? event.resources[0]["namespace"] + "/" + event.resources[0].name : event.device}
  container:                  # NAMESPACE/POD, or the name or the id of a container
    type: string
    from: >-
      ${coalesce(event.resources[0].type, "") == "Pod" ? event.resources[0]["namespace"] + "/" + event.resources[0].name
      : coalesce(event.evidences[0].container.name, event.evidences[0].container.uid)}
  ttl: {type: duration, default: 24h}
limits: {timeout: 12h}
targets:
  node: {hosts: "${[inputs.host]}"}
let:
  is_compromised: steps.check.all.findings.exists(f, f.severity == "high")
  outcome: >-
    steps.check.all.findings.exists(f, f.check == "container-escape") ? "has a process on its node, which is NOT isolated"
    : steps.isolate.ok.exists(t, "privileged" in coalesce(t.output.warnings, [])) ? "is isolated, but its privileges can undo that"
    : size(steps.isolate.ok) > 0 ? "is isolated" : is_compromised ? "is compromised, and is NOT isolated"
    : size([steps.check].missed()) > 0 ? "was not fully checked, and is not isolated" : "has no high finding, and is not isolated"
defaults:
  on_hosts:
    timeout: {queue: 10m}
steps:
  keep:                       # at once, because the pod can be gone at any moment
    targets: node
    do: container.collect
    with: {container: "${inputs.container}"}
    on_failure: continue
  check:
    targets: node
    do: host.check
    with: {containers: ["${inputs.container}"]}
  isolate:
    needs: [check]
    targets: node
    when: is_compromised
    do: container.isolate
    with: {container: "${inputs.container}", ttl: "${inputs.ttl}"}
  judge:
    needs: [check]
    do: check.judge
    with: {step: check, alert: true}
    on_failure: continue
finally:
  log_summary: {notify: {to: ["log:soc"], severity: high, text: "container-response ${run.id}: ${inputs.container} ${outcome}"}}
outputs:
  outcome: ${outcome}
