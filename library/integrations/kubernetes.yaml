# docs/guides/clouds.md has the least rights. What an undo needs is kept in an annotation, in the same write as the change.
integration: kubernetes
summary: Pods, nodes and workloads of a Kubernetes cluster
tried_against: Kubernetes 1.34. The examples are model-written after its answers.
connection:
  url: {about: "the API server, as https://HOST:6443"}
  token_file: {about: the token of a service account}
calls_per_minute: 1200
settings:
  test_namespace: {about: "the namespace in which the daily test checks the rights; empty for all", default: ""}
error_message: ${response.json.message}
errors:
  - {when: response.status < 300 && !has(response.json.kind), code: bad_answer, message: this is not the API of Kubernetes}
  - {when: response.status == 409, code: conflict}

preflight:
  steps:
    rights:
      result: [get::pods, patch::pods, delete::pods, list::services, get::nodes, patch::nodes, get:apps:replicasets, get:apps:daemonsets,
               get:apps:deployments, patch:apps:deployments, get:apps:statefulsets, patch:apps:statefulsets, get:batch:jobs]
    refused:
      foreach: {in: 'steps.rights.map(r, r.split(":"))', as: right}
      method: POST
      path: /apis/authorization.k8s.io/v1/selfsubjectaccessreviews
      json: {spec: {resourceAttributes: {verb: "${right[0]}", group: "${right[1]}", resource: "${right[2]}", namespace: "${settings.test_namespace}"}}}
      result: '${response.json.status.allowed ? [] : [right[0] + " " + right[2]]}'
    enough:
      when: size(steps.refused.flatten()) > 0
      fail: {code: denied, message: 'the account may not ${steps.refused.flatten().join(", ")}'}
  output: {detail: the account has every right that the actions need}

actions:
  kubernetes.find_owner:
    summary: Finds the workload that a pod belongs to, such as its Deployment.
    success: The pod and its controllers were read.
    impact: observe
    parameters: &of_pod
      namespace: &namespace {type: string, pattern: &name "^[a-z0-9][a-z0-9.-]{0,252}$", about: The namespace.}
      pod: {type: string, pattern: *name, about: The pod's name.}
    returns:
      kind: {type: string, about: "Such as `Deployment`. It is `Pod` if the pod has no controller."}
      name: {type: string, about: The workload's name.}
      pod_uid: {type: string, about: Tells this pod from a later one of the same name.}
      node: {type: string, optional: true, about: Where the pod runs.}
      service_account: {type: string, optional: true, about: The account whose token the pod has.}
    steps:
      pod: &pod {method: GET, path: '/api/v1/namespaces/${with["namespace"]}/pods/${with.pod}'}
      owners: &owners {result: "${coalesce(steps.pod.metadata.ownerReferences, []).filter(o, coalesce(o.controller, false))}"}
      controller: &controller
        when: steps.owners.exists(o, o.apiVersion + "/" + o.kind in ["apps/v1/ReplicaSet", "apps/v1/StatefulSet", "apps/v1/DaemonSet", "batch/v1/Job"])
        method: GET
        path: /apis/${steps.owners[0].apiVersion.split("/")[0]}/v1/namespaces/${with["namespace"]}/${steps.owners[0].kind.lowerAscii()}s/${steps.owners[0].name}
      chain: {result: "${coalesce(steps.controller.metadata.ownerReferences, []).filter(o, coalesce(o.controller, false)) + steps.owners}"}
    output:
      kind: ${coalesce(steps.chain[0].kind, "Pod")}
      name: ${coalesce(steps.chain[0].name, with.pod)}
      pod_uid: ${steps.pod.metadata.uid}
      node: ${coalesce(steps.pod.spec.nodeName)}
      service_account: ${coalesce(steps.pod.spec.serviceAccountName)}

  kubernetes.detach_pod:
    summary: Takes a pod out of its Services and its controller, which starts a replacement. The pod keeps running.
    success: The pod has lost the labels by which they select it, and its controller has let go of it.
    warning: >-
      the pod keeps its network, and a NetworkPolicy that selects it by a removed label no longer applies: use `cordon isolate` first.
      A StatefulSet starts no replacement while the pod exists
    impact: contain
    acts_on: {resource: [namespace, pod]}
    inverse: kubernetes.attach_pod
    already_done: was_detached
    parameters: *of_pod
    returns:
      services: {type: list<string>, about: The Services that selected it.}
      labels: {type: list<string>, about: The labels that were removed.}
      was_detached: {type: bool, about: Whether nothing selected it before.}
    steps:
      pod: *pod
      owners: *owners
      controller: *controller
      known:
        when: size(steps.owners) > 0 && steps.controller == null
        fail: {code: unsupported, message: "a pod cannot be taken from a ${steps.owners[0].kind}; use `cordon isolate`"}
      labels: {result: "${coalesce(steps.pod.metadata.labels, {})}"}
      services:
        method: GET
        path: /api/v1/namespaces/${with["namespace"]}/services
        query: {limit: 500}
        pages: {while: 'coalesce(response.json.metadata["continue"], "") != ""', query: {continue: '${response.json.metadata["continue"]}'}}
        result: >-
          ${response.json.items.filter(s, size(coalesce(s.spec.selector, {})) > 0
            && s.spec.selector.keys().all(k, k in steps.labels && steps.labels[k] == s.spec.selector[k]))}
      keys:
        result: >-
          ${steps.labels.keys().filter(k, steps.services.exists(s, k in s.spec.selector) || k in coalesce(steps.controller.spec.selector.matchLabels, {})
            || coalesce(steps.controller.spec.selector.matchExpressions, []).exists(e, e.key == k))}
      kept: &kept {result: '${coalesce(steps.pod.metadata.annotations["cordon/labels"], "").split(",").filter(l, l.contains("="))}'}
      detach:
        <<: *pod
        when: size(steps.keys) > 0
        method: PATCH
        headers: &merge {Content-Type: application/merge-patch+json}
        json:
          metadata:
            uid: ${steps.pod.metadata.uid}
            labels: '${fromJson("{" + steps.keys.map(k, toJson(k) + ":null").join(",") + "}")}'
            annotations:
              cordon/labels: ${(steps.kept.filter(l, !(l.split("=")[0] in steps.keys)) + steps.keys.map(k, k + "=" + steps.labels[k])).join(",")}
      let_go:
        <<: *pod
        poll:
          until: >-
            steps.keys.all(k, !(k in coalesce(response.json.metadata.labels, {})))
            && coalesce(response.json.metadata.ownerReferences, []).all(o, !coalesce(o.controller, false))
          every: 500ms
          timeout: 1m
    output: {services: "${steps.services.map(s, s.metadata.name)}", labels: "${steps.keys}", was_detached: "${size(steps.keys) == 0}"}

  kubernetes.attach_pod:
    summary: Gives a detached pod its labels back.
    success: The pod has these labels again, or it is gone.
    warning: its controller then has one pod too many, and deletes this one or another
    impact: contain
    parameters: *of_pod
    returns:
      was_detached: {type: bool, about: "False if the pod is gone, or was not detached."}
    steps:
      pod: {<<: *pod, accept: &is_gone 'response.status == 404 && response.json.reason == "NotFound"'}
      kept: *kept
      attach:
        <<: *pod
        when: size(steps.kept) > 0
        method: PATCH
        headers: *merge
        json:
          metadata:
            uid: ${steps.pod.metadata.uid}
            labels: '${fromJson("{" + steps.kept.map(l, l.split("=").map(part, toJson(part)).join(":")).join(",") + "}")}'
            annotations: {cordon/labels: null}
    output: {was_detached: "${size(steps.kept) > 0}"}

  kubernetes.cordon_node:
    summary: Keeps new pods off a node. Those that run there stay.
    success: The node is marked unschedulable.
    impact: contain
    acts_on: {host: node}
    inverse: kubernetes.uncordon_node
    already_done: was_cordoned
    parameters: &of_node
      node: {type: string, pattern: *name, about: The node's name.}
    returns: &was_cordoned
      was_cordoned: {type: bool, about: Whether it was unschedulable before.}
    steps:
      before: &node {method: GET, path: "/api/v1/nodes/${with.node}", result: "${coalesce(response.json.spec.unschedulable, false)}"}
      after: {<<: *node, when: "!steps.before", method: PATCH, headers: *merge, json: {spec: {unschedulable: true}}}
      check: &unchanged {when: steps.after == steps.before, fail: {code: not_applied, message: the cluster has left the node as it was}}
    output: {was_cordoned: "${steps.before}"}

  kubernetes.uncordon_node:
    summary: Lets new pods onto a node again.
    success: The node is schedulable.
    impact: contain
    parameters: *of_node
    returns: *was_cordoned
    steps:
      before: *node
      after: {<<: *node, when: steps.before, method: PATCH, headers: *merge, json: {spec: {unschedulable: false}}}
      check: *unchanged
    output: {was_cordoned: "${steps.before}"}

  kubernetes.scale:
    summary: Sets the number of replicas of a Deployment or a StatefulSet.
    success: Its controller counts that many pods. Those that it has deleted may still be shutting down.
    warning: the pods that it deletes take their evidence with them, and an autoscaler or a GitOps tool may set the number back
    impact: contain
    acts_on: {resource: [namespace, kind, name]}
    inverse: kubernetes.scale_back
    already_done: was_scaled
    timeout: 6m
    parameters:
      <<: &of_workload
        namespace: *namespace
        kind: {type: string, one_of: [Deployment, StatefulSet], default: Deployment, about: The kind of workload.}
        name: {type: string, pattern: *name, about: The workload's name.}
      replicas: {type: int, min: 0, max: 10000, about: The new number.}
    returns:
      previous: {type: int, about: The number that an undo sets.}
      was_scaled: {type: bool, about: Whether it had this number before.}
    steps:
      workload: &workload {method: GET, path: '/apis/apps/v1/namespaces/${with["namespace"]}/${with.kind.lowerAscii()}s/${with.name}'}
      # The annotation says "3 to 0". It is out of date if somebody else has scaled the workload since.
      noted: &noted {result: '${coalesce(steps.workload.metadata.annotations["cordon/replicas"], "")}'}
      previous: &previous
        result: >-
          ${steps.noted.matches("^[0-9]{1,9} to ") && steps.noted.endsWith(" " + string(steps.workload.spec.replicas))
            ? int(steps.noted.split(" ")[0]) : steps.workload.spec.replicas}
      scale:
        <<: *workload
        when: steps.workload.spec.replicas != with.replicas
        method: PATCH
        headers: *merge
        json: {metadata: {annotations: {cordon/replicas: "${steps.previous} to ${with.replicas}"}}, spec: {replicas: "${with.replicas}"}}
      settled:
        <<: *workload
        poll: {until: "response.json.spec.replicas == with.replicas && coalesce(response.json.status.replicas, 0) == with.replicas", every: 1s, timeout: 5m}
    output: {previous: "${steps.previous}", was_scaled: "${steps.scale == null}"}

  kubernetes.scale_back:
    summary: Gives a workload the number of replicas that it had before Cordon scaled it.
    success: It asks for that number, unless somebody else has scaled it since.
    impact: contain
    parameters: *of_workload
    returns:
      replicas: {type: int, about: The number that it asks for now.}
    steps:
      workload: *workload
      noted: *noted
      previous: *previous
      scale:
        <<: *workload
        when: steps.noted != ""
        method: PATCH
        headers: *merge
        json: {metadata: {annotations: {cordon/replicas: null}}, spec: {replicas: "${steps.previous}"}}
    output: {replicas: "${coalesce(steps.scale, steps.workload).spec.replicas}"}

  kubernetes.delete_pod:
    summary: Deletes a pod. Its controller, if it has one, starts another.
    success: The pod is gone from the cluster.
    warning: the pod's files and logs are deleted with it; `cordon do container.collect NAMESPACE/POD` keeps them first
    impact: destroy
    acts_on: {resource: [namespace, pod]}
    timeout: 6m
    parameters:
      <<: *of_pod
      pod_uid: {type: string, optional: true, about: Deletes the pod only if it has this uid. A pod of a StatefulSet needs it.}
    returns:
      pod_uid: {type: string, about: The uid of the pod that is gone.}
    steps:
      pod: *pod
      owners: *owners
      named:  # Its replacement gets the same name, and a repeated call would delete that too.
        when: '!has(with.pod_uid) && (steps.owners.exists(o, o.kind == "StatefulSet") || has(steps.pod.metadata.labels) && "statefulset.kubernetes.io/pod-name" in steps.pod.metadata.labels)'
        fail: {code: parameters, message: "a StatefulSet reuses the names of its pods, so add pod_uid=${steps.pod.metadata.uid}"}
      same:
        when: has(with.pod_uid) && with.pod_uid != steps.pod.metadata.uid
        fail: {code: not_found, message: "the pod of this name has the uid ${steps.pod.metadata.uid}, and was left alone"}
      delete: {<<: *pod, method: DELETE, json: {preconditions: {uid: "${steps.pod.metadata.uid}"}}}
      gone:
        <<: *pod
        accept: *is_gone
        poll: {until: response.status == 404 || response.json.metadata.uid != steps.pod.metadata.uid, every: 1s, timeout: 5m}
    output: {pod_uid: "${steps.pod.metadata.uid}"}

examples:
  the account has its rights:
    action: preflight
    exchanges: [&may {request: {method: POST}, response: {status: 201, json: {kind: SelfSubjectAccessReview, status: {allowed: true}}}},
                *may, *may, *may, *may, *may, *may, *may, *may, *may, *may, *may, *may]
  a pod of a Deployment:
    action: kubernetes.find_owner
    with: &web {namespace: shop, pod: web-5d8-x}
    exchanges:
      - &owned
        request: {method: GET, path: /api/v1/namespaces/shop/pods/web-5d8-x}
        response:
          json:
            kind: Pod
            metadata: {uid: u1, labels: {app: web, hash: 5d8, team: a}, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-5d8, controller: true}]}
      - &replica_set
        request: {method: GET, path: /apis/apps/v1/namespaces/shop/replicasets/web-5d8}
        response: {json: {kind: ReplicaSet, metadata: {ownerReferences: [{kind: Deployment, name: web, controller: true}]}, spec: {selector: {matchLabels: {hash: 5d8}}}}}
    output: {kind: Deployment, name: web}
  only the labels that select it are removed:
    action: kubernetes.detach_pod
    with: *web
    exchanges:
      - *owned
      - *replica_set
      - {request: {method: GET}, response: {json: {kind: ServiceList, metadata: {continue: c}, items: [{metadata: {name: db}, spec: {selector: {app: db, team: a}}}]}}}
      - {request: {method: GET, query: {continue: c}}, response: {json: {kind: ServiceList, items: [{metadata: {name: web}, spec: {selector: {app: web}}}]}}}
      - request: {method: PATCH, json: {metadata: {uid: u1, annotations: &labels {cordon/labels: "app=web,hash=5d8"}}}}
        response: &detached {json: {kind: Pod, metadata: {uid: u1, labels: {team: a}, annotations: *labels}}}
      - {request: {method: GET}, response: *detached}
    output: {services: [web], labels: [app, hash], was_detached: false}
  the labels come back:
    action: kubernetes.attach_pod
    with: *web
    exchanges:
      - {request: {method: GET}, response: *detached}
      - {request: {method: PATCH, json: {metadata: {labels: {app: web, hash: 5d8}}}}, response: {json: {kind: Pod}}}
  a node is cordoned:
    action: kubernetes.cordon_node
    with: {node: node-1}
    exchanges:
      - {request: {method: GET, path: /api/v1/nodes/node-1}, response: &open {json: {kind: Node, spec: {}}}}
      - {request: {method: PATCH, json: {spec: {unschedulable: true}}}, response: &closed {json: {kind: Node, spec: {unschedulable: true}}}}
    output: {was_cordoned: false}
  a node is uncordoned:
    action: kubernetes.uncordon_node
    with: {node: node-1}
    exchanges: [{request: {method: GET}, response: *closed}, {request: {method: PATCH}, response: *open}]
  a second change keeps the first number:
    action: kubernetes.scale
    with: {namespace: shop, name: web, replicas: 0}
    exchanges:
      - request: {method: GET, path: /apis/apps/v1/namespaces/shop/deployments/web}
        response: {json: {kind: Deployment, metadata: {annotations: {cordon/replicas: 3 to 1}}, spec: {replicas: 1}}}
      - request: {method: PATCH, json: &zero {metadata: {annotations: {cordon/replicas: 3 to 0}}, spec: {replicas: 0}}}
        response: &scaled {json: {<<: *zero, kind: Deployment}}
      - {request: {method: GET}, response: *scaled}
    output: {previous: 3}
  the number comes back:
    action: kubernetes.scale_back
    with: {namespace: shop, name: web}
    exchanges:
      - {request: {method: GET}, response: *scaled}
      - {request: {method: PATCH, json: {spec: {replicas: 3}}}, response: {json: {kind: Deployment, spec: {replicas: 3}}}}
  a pod is deleted:
    action: kubernetes.delete_pod
    with: *web
    exchanges:
      - *owned
      - {request: {method: DELETE, json: {preconditions: {uid: u1}}}, response: {json: {kind: Pod}}}
      - {request: {method: GET}, response: {status: 404, json: {kind: Status, reason: NotFound}}}
