# url = "https://api.securitycenter.microsoft.com", with `oauth` and that URL's `/.default` as the scope.
# Application permissions: Machine.ReadWrite.All, Machine.Isolate. `device` is the full DNS name or the machine's id.
# The API has no state of isolation, so the machine's last action stands for it.
integration: defender
summary: Isolation by Microsoft Defender for Endpoint, and its alerts
tried_against: No real server. The examples are model-written after the pages "Isolate machine", "List machines", "List MachineActions" and "Update alert".
connection:
  url: {about: the address of the API, default: "https://api.securitycenter.microsoft.com"}
  oauth.token_url: {about: "the token endpoint, as https://login.microsoftonline.com/TENANT/oauth2/v2.0/token"}
  oauth.client_id: {about: the id of the client}
  oauth.client_secret_file: {about: its secret}
  oauth.scope: {about: the scope, default: "https://api.securitycenter.microsoft.com/.default"}
calls_per_minute: 100  # For each of its APIs.
error_message: "${response.json.error.code}: ${response.json.error.message}"

preflight:
  steps:
    machines: {api: machines, method: GET, path: /api/machines, query: {$top: 1}, result: "${response.json.value}"}
    history: {api: history, method: GET, path: /api/machineactions, query: {$top: 1}, result: "${response.json.value}"}
    write:  # There is no such machine, and the request lacks its comment, so only a missing permission gives 403.
      api: isolate
      method: POST
      path: /api/machines/ffffffffffffffffffffffffffffffffffffffff/isolate
      json: {}
      accept: response.status in [400, 404]
      errors:
        - {when: response.status == 403, code: denied, message: machines may not be isolated; grant Machine.Isolate}
        - {when: response.status < 300, code: bad_answer, message: this is not Defender}
  output: {detail: "machines and their actions can be read, and an isolation was not forbidden"}

alerts:
  alerts:  # It needs Alert.Read.All.
    mapping: defender
    overlap: 1h
    steps:
      alerts:
        api: alerts
        method: GET
        path: /api/alerts
        query: {$filter: "lastUpdateTime ge ${with.since} and lastUpdateTime le ${with.until}", $expand: evidence}
        pages: {while: '"@odata.nextLink" in response.json', url: '${response.json["@odata.nextLink"]}'}
        # An alert comes again with another severity, or when it is resolved. A comment must not fire its triggers again.
        result: >-
          ${response.json.value.map(a, {"id": a.id + " " + (coalesce(a.status, "") == "Resolved" ? "resolved" : string(coalesce(a.severity, ""))), "record": a})}
    output: {alerts: "${steps.alerts}"}

actions:
  host.isolate:
    steps:
      entries: &entries  # Defender also lists devices that it has only seen on the network.
        api: machines
        method: GET
        path: /api/machines
        query:
          $filter: >-
            ${with.device.matches("^[0-9a-f]{40}$") ? "id" : "computerDnsName"} eq '${with.device.lowerAscii().replace("'", "''")}'
        result: ${response.json.value.filter(m, coalesce(m.onboardingStatus, "Onboarded") == "Onboarded")}
      machines: &machines  # A reinstalled device gets a new entry. The old one stays, and becomes inactive after seven days.
        result: ${steps.entries.filter(m, coalesce(m.healthStatus) != "Inactive" || steps.entries.all(other, coalesce(other.healthStatus) == "Inactive"))}
      none: &none
        when: size(steps.machines) == 0
        fail: {code: not_found, message: "Defender has no onboarded machine ${with.device}; give its full DNS name"}
      several: &several
        when: size(steps.machines) > 1
        fail:
          code: ambiguous
          message: 'several machines have this name; give an id: ${steps.machines.map(m, m.id + " (last seen " + coalesce(m.lastSeen, "never") + ")").join(", ")}'
      machine: &machine {result: "${steps.machines[0]}"}
      history: &history
        api: history
        method: GET
        path: /api/machineactions
        query: {$filter: "machineId eq '${steps.machine.id}'"}
        pages: {while: '"@odata.nextLink" in response.json', url: '${response.json["@odata.nextLink"]}'}
        result: ${response.json.value.filter(a, a.type in ["Isolate", "Unisolate"] && a.status in ["Pending", "InProgress", "Succeeded"])}
      last: &last
        result: ${coalesce(steps.history.filter(a, steps.history.all(b, timestamp(b.creationDateTimeUtc) <= timestamp(a.creationDateTimeUtc)))[0])}
      was_isolated: &was_isolated  # Defender lifts an isolation after seven days.
        result: ${coalesce(steps.last.type) == "Isolate" && timestamp(call.now) - timestamp(steps.last.creationDateTimeUtc) < duration("7d")}
      start:  # On Linux, a change to iptables ends an isolation too, so only this call's own action proves the state.
        when: >-
          !steps.was_isolated || coalesce(steps.last.scope) == "Selective"
          || timestamp(call.now) - timestamp(steps.last.creationDateTimeUtc) > duration("6d")
          || !steps.machine.osPlatform.matches("(?i)^(windows|mac)") && steps.last.status == "Succeeded"
          && !coalesce(steps.last.requestorComment, "").startsWith("Cordon " + call.key + ":")
        api: isolate
        method: POST
        path: /api/machines/${steps.machine.id}/isolate
        json: {Comment: &comment 'Cordon ${call.key}: ${coalesce(with.reason, "no reason given")}', IsolationType: Full}
        result: ${response.json.id}
      job: &job
        api: job
        method: GET
        path: /api/machineactions/${coalesce(steps.start, steps.last.id)}
        errors:
          - {when: 'response.json.status in ["Failed", "TimeOut", "Cancelled"]', code: not_applied, message: "the action ended as ${response.json.status}"}
        poll: {until: response.json.status == "Succeeded", every: 15s, timeout: 1h}  # The API allows 1,500 calls an hour.
    output: {isolated: true, was_isolated: "${steps.was_isolated}", device_id: "${steps.machine.id}", job: "${steps.job.id}"}

  host.release:
    steps:
      entries: *entries
      machines: *machines
      none: *none
      several: *several
      machine: *machine
      history: *history
      last: *last
      was_isolated: *was_isolated
      start:
        when: coalesce(steps.last.type) != "Unisolate"
        api: unisolate
        method: POST
        path: /api/machines/${steps.machine.id}/unisolate
        json: {Comment: *comment}
        result: ${response.json.id}
      job: *job
    output: {released: true, was_isolated: "${steps.was_isolated}", device_id: "${steps.machine.id}", job: "${steps.job.id}"}

  alert.verdict:  # It needs Alert.ReadWrite.All. The call for a batch spells the classifications differently, and allows ten a minute.
    steps:
      classification:
        result: '${{"true_positive": "TruePositive", "false_positive": "FalsePositive", "benign": "InformationalExpectedActivity"}[with.verdict]}'
      update:
        api: verdicts
        foreach: {in: 'with.alerts.filter(a, a.product == "Microsoft Defender")', as: alert}
        method: PATCH
        path: /api/alerts/${alert.id}
        json: {status: Resolved, classification: "${steps.classification}", comment: "${with.note}"}
        accept: response.status == 404 && has(response.json.error.code)  # The alert is of another tenant or product.
        result: '${response.status == 404 ? null : response.json.id}'

examples:
  its own alerts get the verdict:
    action: alert.verdict
    with: {alerts: [{id: da1, product: Microsoft Defender}, {id: "7", product: Wazuh}], verdict: benign, note: INC-1}
    exchanges:
      - request: {method: PATCH, path: /api/alerts/da1, json: {status: Resolved, classification: InformationalExpectedActivity}}
        response: {json: {id: da1, status: Resolved}}
  it succeeds when the action has:
    action: host.isolate
    with: &device {device: pc-1.corp.example, reason: INC-1}
    exchanges:
      - &found
        request: {method: GET, path: /api/machines, query: {$filter: computerDnsName eq 'pc-1.corp.example'}}
        response: {json: {value: [{id: eca0df2c95aa144c1d0ff2ff3c8f967fdc1de9ea, osPlatform: Windows11}]}}
      - &nothing {request: {method: GET}, response: {json: {value: []}}}
      - &isolate
        request: {method: POST, path: /api/machines/eca0df2c95aa144c1d0ff2ff3c8f967fdc1de9ea/isolate, json: {Comment: "Cordon example-key: INC-1", IsolationType: Full}}
        response: {status: 201, json: {id: 6caeba44-4797-4281-a011-0e0c80ad5814, status: Pending}}
      - {request: {method: GET}, response: {json: {id: 6caeba44-4797-4281-a011-0e0c80ad5814, status: InProgress}}}
      - &done {request: {method: GET, path: /api/machineactions/6caeba44-4797-4281-a011-0e0c80ad5814}, response: {json: {id: 6caeba44-4797-4281-a011-0e0c80ad5814, status: Succeeded}}}
    output: {isolated: true, was_isolated: false, device_id: eca0df2c95aa144c1d0ff2ff3c8f967fdc1de9ea, job: 6caeba44-4797-4281-a011-0e0c80ad5814}
  a repeat follows the earlier action:
    action: host.isolate
    with: *device
    exchanges:
      - *found
      - &earlier
        request: {method: GET, path: /api/machineactions}
        response:
          json:
            value:
              - {id: 17cb7ff3-71c1-4d48-897f-ce25fe8d000d, type: Unisolate, status: Succeeded, creationDateTimeUtc: "2025-06-01T00:00:00.1234567Z"}
              - {id: 6caeba44-4797-4281-a011-0e0c80ad5814, type: Isolate, status: Succeeded, creationDateTimeUtc: "2025-12-31T23:59:00Z"}
      - *done
    output: {isolated: true, was_isolated: true}
  the action fails:
    action: host.isolate
    with: *device
    exchanges: [*found, *nothing, *isolate, {request: {method: GET}, response: {json: {status: Failed}}}]
    error: not_applied
  a machine is released:
    action: host.release
    with: *device
    exchanges:
      - *found
      - *earlier
      - {request: {method: POST, path: /api/machines/eca0df2c95aa144c1d0ff2ff3c8f967fdc1de9ea/unisolate}, response: {status: 201, json: {id: 843eca75-5623-4d9c-90ea-e1fc0f1e2939}}}
      - {request: {method: GET, path: /api/machineactions/843eca75-5623-4d9c-90ea-e1fc0f1e2939}, response: {json: {id: 843eca75-5623-4d9c-90ea-e1fc0f1e2939, status: Succeeded}}}
    output: {released: true, was_isolated: true}
  machines can be isolated: {action: preflight, exchanges: [*nothing, *nothing, {request: {method: POST}, response: {status: 404}}]}
  the application may only read:
    action: preflight
    exchanges: [*nothing, *nothing, {request: {method: POST}, response: {status: 403}}]
    error: {code: denied, message: Machine.Isolate}
  a reinstalled device is its active entry:
    action: host.isolate
    with: *device
    exchanges:
      - request: {method: GET}
        response:
          json:
            value:
              - &old {id: ee4223ed20d7ea5740a326e2b268ca6db91d041a, healthStatus: Inactive, lastSeen: "2025-04-01T08:00:00Z"}
              - {id: e29c1b289e7522195b362e44f54e05470b69ad2a, healthStatus: Active, onboardingStatus: CanBeOnboarded}
              - {id: eca0df2c95aa144c1d0ff2ff3c8f967fdc1de9ea, healthStatus: Active, onboardingStatus: Onboarded, osPlatform: Windows11}
      - *nothing
      - *isolate
      - *done
    output: {device_id: eca0df2c95aa144c1d0ff2ff3c8f967fdc1de9ea}
  neither of two entries is active:
    action: host.isolate
    with: *device
    exchanges: [{request: {method: GET}, response: {json: {value: [*old, {id: eca0df2c95aa144c1d0ff2ff3c8f967fdc1de9ea, healthStatus: Inactive}]}}}]
    error: {code: ambiguous, message: last seen 2025-04-01}
  an isolation that has expired does not keep a rollback from releasing:
    action: host.isolate
    with: *device
    now: "2026-01-09T00:00:00Z"
    exchanges: [*found, *earlier, *isolate, *done]
    output: {was_isolated: false}
  on Linux, another's isolation proves nothing:
    action: host.isolate
    with: *device
    exchanges: [&linux {request: {method: GET}, response: {json: {value: [{id: eca0df2c95aa144c1d0ff2ff3c8f967fdc1de9ea, osPlatform: Ubuntu}]}}}, *earlier, *isolate, *done]
  a repeat knows its own isolation:
    action: host.isolate
    with: *device
    exchanges:
      - *linux
      - request: {method: GET}
        response:
          json: {value: [{id: 6caeba44-4797-4281-a011-0e0c80ad5814, type: Isolate, status: Succeeded, requestorComment: "Cordon example-key: INC-1", creationDateTimeUtc: "2025-12-31T23:59:00Z"}]}
      - *done
  alerts come in pages, and again when their severity rises:
    action: alerts/alerts
    with: {since: "2025-12-31T23:00:00.000Z", until: "2026-01-01T00:00:00.000Z"}
    exchanges:
      - request: {method: GET, path: /api/alerts, query: {$filter: "lastUpdateTime ge 2025-12-31T23:00:00.000Z and lastUpdateTime le 2026-01-01T00:00:00.000Z"}}
        response: {json: {value: [{id: a1, severity: Low}], "@odata.nextLink": "https://api.example/api/alerts?$skip=1"}}
      - {request: {method: GET, query: {$skip: 1}}, response: {json: {value: [{id: a1, severity: High}]}}}
    output: {alerts: [{id: a1 Low}, {id: a1 High}]}
