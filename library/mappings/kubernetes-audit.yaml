mapping: kubernetes-audit
summary: The requests in the audit events of Kubernetes that intruders make, from its log or its webhook. Others are ignored
each: coalesce(record.items, [record])
let:
  user: coalesce(item.user.username, "")
  resource: coalesce(item.objectRef.resource, "")
  part: coalesce(item.objectRef.subresource, "")
  verb: coalesce(item.verb, "")
  status: coalesce(item.responseStatus.code, 0)
  spec: coalesce(item.requestObject.spec.template.spec, item.requestObject.spec, {})
  is_of_cluster: user.matches("^system:(apiserver$|kube-|node:|serviceaccount:kube-system:.*-(controller|collector)$)")
  is_program: user.startsWith("system:serviceaccount:")
  # A shell counts when it begins, and any other request when it has its answer.
  is_due: 'coalesce(item.stage, "") == (status == 101 ? "ResponseStarted" : "ResponseComplete") && !is_of_cluster && resource != ""'
  is_write: status < 300 && verb in ["create", "update", "patch"]
  # The rule that fits, as its title, its severity and its technique.
  rule: >-
    !is_due ? null
    : status < 300 && user == "system:anonymous" && coalesce(item.objectRef["namespace"], "") != "kube-public" ? ["An anonymous request was allowed", 5, "T1190"]
    : is_write && resource == "clusterrolebindings" && coalesce(item.requestObject.roleRef.name, "") == "cluster-admin" ? ["The role cluster-admin was granted", 4, "T1098.006"]
    : is_write && part == "" && (coalesce(spec.hostPID, false) || coalesce(spec.volumes, []).exists(v, coalesce(v.hostPath.path, "").matches("^/$|[.]sock$"))
      || (coalesce(spec.containers, []) + coalesce(spec.initContainers, [])).exists(c, coalesce(c.securityContext.privileged, false)))
      ? ["A workload was given access to its node", 3, "T1611"]
    : status < 300 && resource == "pods" && (part in ["exec", "attach"] || is_write && part == "ephemeralcontainers") ? ["A command was run in a pod", is_program ? 3 : 2, "T1609"]
    : status == 403 && is_program && resource == "secrets" ? ["A service account was refused secrets", 3, "T1552.007"]
    : status < 300 && !is_program && verb == "list" && resource == "secrets" && coalesce(item.objectRef["namespace"], "") == "" ? ["The secrets of all namespaces were read", 3, "T1552.007"]
    : null
rules:
  - {when: has(item.auditID) && rule == null, ignore: true}
  - when: has(item.auditID)
    let:
      own_pod: coalesce(item.user.extra["authentication.kubernetes.io/pod-name"][0])
      # The server completes a `generateName`, so only its answer has that name.
      name: coalesce(item.objectRef.name, item.responseObject.metadata.name)
    class: detection_finding
    techniques: "[rule[2]]"
    evidences:
      - user: {name: "${user}"}
        # The client can choose all addresses but the last.
        src_endpoint: {ip: "${has(item.sourceIPs) ? coalesce(item.sourceIPs[size(item.sourceIPs) - 1]) : null}"}
    event:
      activity_id: 1
      time: ${item.requestReceivedTimestamp}
      severity_id: ${rule[1]}
      finding_info: {uid: "${item.auditID}", title: "${rule[0]}", desc: "${user}: ${verb} ${coalesce(item.requestURI, resource)}", analytic: {type_id: 1, name: "${rule[0]}"}}
      # The pod that made the request, or else what the request was about.
      resources: >-
        ${[is_program && own_pod != null ? {"type": "Pod", "name": own_pod, "namespace": user.split(":")[2]}
        : {"type": resource == "pods" ? "Pod" : resource, "name": name, "namespace": coalesce(item.objectRef["namespace"])}]}
      metadata: {product: {name: Kubernetes}}
      unmapped: '${item.merge({"requestObject": null, "responseObject": null})}'  # They may hold secrets.

examples:
  - name: a shell counts once
    origin: model-written after the audit log of Kubernetes 1.34
    input: |
      {"kind":"EventList","items":[
       {"auditID":"a1","stage":"ResponseStarted","verb":"get","user":{"username":"admin"},"sourceIPs":["192.0.2.1","10.78.0.1"],
        "objectRef":{"resource":"pods","namespace":"shop","name":"web-1","subresource":"exec"},"responseStatus":{"code":101}},
       {"auditID":"a1","stage":"ResponseComplete","verb":"get","user":{"username":"admin"},
        "objectRef":{"resource":"pods","namespace":"shop","name":"web-1","subresource":"exec"},"responseStatus":{"code":101}}]}
    events: [{severity_id: 2, resources: [{type: Pod, namespace: shop, name: web-1}], evidences: [{src_endpoint: {ip: 10.78.0.1}}]}]
  - name: a privileged pod
    origin: model-written after the audit log of Kubernetes 1.34
    input: |
      {"auditID":"a2","stage":"ResponseComplete","verb":"create","user":{"username":"admin"},"objectRef":{"resource":"pods","namespace":"shop"},
       "responseObject":{"metadata":{"name":"debug-x2x7k"}},
       "responseStatus":{"code":201},"requestObject":{"spec":{"containers":[{"securityContext":{"privileged":true}}]}}}
    events: [{finding_info: {title: A workload was given access to its node}, resources: [{name: debug-x2x7k}], unmapped: {requestObject: null}}]
