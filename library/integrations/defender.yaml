# url = "https://api.securitycenter.microsoft.com", with `oauth` and that URL's `/.default` as the scope.
# Application permissions: Machine.ReadWrite.All, Machine.Isolate. `device` is the full DNS name or the machine's id.
# The API has no state of isolation, so the machine's last action stands for it.
integration: defender
summary: Isolation by Microsoft Defender for Endpoint
tried_against: No real server. The examples are model-written after the pages "Isolate machine", "List machines" and "List MachineActions".
calls_per_minute: 100
error_message: "${response.json.error.code}: ${response.json.error.message}"

preflight:
  steps:
    machines: {method: GET, path: /api/machines, query: {$top: 1}, result: "${response.json.value}"}
  output: {detail: machines can be read}

actions:
  host.isolate:
    steps:
      machine: &machine
        method: GET
        path: /api/machines
        query:
          $filter: >-
            ${with.device.matches("^[0-9a-f]{40}$") ? "id" : "computerDnsName"} eq '${with.device.lowerAscii().replace("'", "''")}'
        errors:
          - when: size(response.json.value) == 0
            code: not_found
            message: Defender has no machine ${with.device}; give its full DNS name
          - when: size(response.json.value) > 1
            code: ambiguous
            message: "several machines have this name; give an id: ${response.json.value.map(m, m.id)}"
        result: ${response.json.value[0]}
      history: &history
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
        method: POST
        path: /api/machines/${steps.machine.id}/isolate
        json: {Comment: &comment 'Cordon ${call.key}: ${coalesce(with.reason, "no reason given")}', IsolationType: Full}
        result: ${response.json.id}
      job: &job
        method: GET
        path: /api/machineactions/${coalesce(steps.start, steps.last.id)}
        errors:
          - {when: 'response.json.status in ["Failed", "TimeOut", "Cancelled"]', code: not_applied, message: "the action ended as ${response.json.status}"}
        poll: {until: response.json.status == "Succeeded", every: 15s, timeout: 1h}  # The API allows 1,500 calls an hour.
    output: {isolated: true, was_isolated: "${steps.was_isolated}", device_id: "${steps.machine.id}", job: "${steps.job.id}"}

  host.release:
    steps:
      machine: *machine
      history: *history
      last: *last
      was_isolated: *was_isolated
      start:
        when: coalesce(steps.last.type) != "Unisolate"
        method: POST
        path: /api/machines/${steps.machine.id}/unisolate
        json: {Comment: *comment}
        result: ${response.json.id}
      job: *job
    output: {released: true, was_isolated: "${steps.was_isolated}", device_id: "${steps.machine.id}", job: "${steps.job.id}"}

examples:
  it succeeds when the action has:
    action: host.isolate
    with: &device {device: pc-1.corp.example, reason: INC-1}
    exchanges:
      - &found
        request: {method: GET, path: /api/machines, query: {$filter: computerDnsName eq 'pc-1.corp.example'}}
        response: {json: {value: [{id: m1, osPlatform: Windows11}]}}
      - &nothing {request: {method: GET}, response: {json: {value: []}}}
      - &isolate
        request: {method: POST, path: /api/machines/m1/isolate, json: {Comment: "Cordon example-key: INC-1", IsolationType: Full}}
        response: {status: 201, json: {id: j1, status: Pending}}
      - {request: {method: GET}, response: {json: {id: j1, status: InProgress}}}
      - &done {request: {method: GET, path: /api/machineactions/j1}, response: {json: {id: j1, status: Succeeded}}}
    output: {isolated: true, was_isolated: false, device_id: m1, job: j1}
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
              - {id: j0, type: Unisolate, status: Succeeded, creationDateTimeUtc: "2025-06-01T00:00:00.1234567Z"}
              - {id: j1, type: Isolate, status: Succeeded, creationDateTimeUtc: "2025-12-31T23:59:00Z"}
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
      - {request: {method: POST, path: /api/machines/m1/unisolate}, response: {status: 201, json: {id: j2}}}
      - {request: {method: GET, path: /api/machineactions/j2}, response: {json: {id: j2, status: Succeeded}}}
    output: {released: true, was_isolated: true}
  machines can be read: {action: preflight, exchanges: [*nothing]}
  an isolation that has expired does not keep a rollback from releasing:
    action: host.isolate
    with: *device
    now: "2026-01-09T00:00:00Z"
    exchanges: [*found, *earlier, *isolate, *done]
    output: {was_isolated: false}
  on Linux, another's isolation proves nothing:
    action: host.isolate
    with: *device
    exchanges: [&linux {request: {method: GET}, response: {json: {value: [{id: m1, osPlatform: Ubuntu}]}}}, *earlier, *isolate, *done]
  a repeat knows its own isolation:
    action: host.isolate
    with: *device
    exchanges:
      - *linux
      - request: {method: GET}
        response:
          json: {value: [{id: j1, type: Isolate, status: Succeeded, requestorComment: "Cordon example-key: INC-1", creationDateTimeUtc: "2025-12-31T23:59:00Z"}]}
      - *done
