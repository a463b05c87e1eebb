# url = "https://api.crowdstrike.com" (or that of your cloud), with `oauth` and its `/oauth2/token`. Scope: Hosts, read and write.
# `device` is a host name or an agent id. Containment does not end by itself.
integration: crowdstrike
summary: Network containment by CrowdStrike Falcon, and its alerts
tried_against: No real server. The examples are model-written after the endpoint descriptions in CrowdStrike's SDK FalconPy.
connection:
  url: {about: the API of your cloud, default: "https://api.crowdstrike.com"}
  oauth.token_url: {about: "its token endpoint, as https://api.crowdstrike.com/oauth2/token"}
  oauth.client_id: {about: the id of the client}
  oauth.client_secret_file: {about: its secret}
calls_per_minute: 3000  # Half of what a customer has for all clients.
error_message: ${response.json.errors[0].message}
errors:
  - {when: 'response.status < 300 && size(coalesce(response.json.errors, [])) > 0', code: refused}
  - when: response.status == 429
    code: rate_limited
    retry_after: ${timestamp(int(response.headers["x-ratelimit-retryafter"])) - timestamp(call.now)}

preflight:
  steps:
    hosts: {method: GET, path: /devices/queries/devices/v1, query: {limit: 1}}
    write:  # There is no such host, so only a missing scope gives 403.
      method: POST
      path: /devices/entities/devices-actions/v2
      query: {action_name: lift_containment}
      json: {ids: [ffffffffffffffffffffffffffffffff]}
      accept: response.status in [400, 404, 409] || response.status < 300 && has(response.json.meta)
      errors:
        - {when: response.status == 403, code: denied, message: "hosts may not be contained; add the scope Hosts: write"}
        - {when: response.status < 300 && !has(response.json.meta), code: bad_answer, message: this is not Falcon}
  output: {detail: "${steps.hosts.meta.pagination.total} hosts can be read, and a change was not forbidden"}

alerts:
  alerts:  # It needs the scope Alerts: read.
    mapping: crowdstrike
    steps:
      alerts:
        method: POST
        path: /alerts/combined/alerts/v1
        json: {filter: "updated_timestamp:>='${with.since}'+updated_timestamp:<='${with.until}'", sort: created_timestamp|asc, limit: 100}
        pages: {while: 'coalesce(response.json.meta.pagination.after, "") != ""', json: {after: "${response.json.meta.pagination.after}"}}
        errors: [{when: response.status < 300 && !has(response.json.meta), code: bad_answer, message: this is not Falcon}]
        # An alert comes again in another of the five bands of severity, or when it is closed. A comment must not fire its triggers again.
        result: >-
          ${coalesce(response.json.resources, []).map(a, {"record": a,
            "id": a.composite_id + " " + (coalesce(a.status, "") == "closed" ? "closed"
              : toJson(coalesce(a.severity, a.score)).matches("^[0-9.]+$") ? string([int(coalesce(a.severity, a.score)) / 20 + 1, 5].min()) : "unrated")})}
    output: {alerts: "${steps.alerts}"}

actions:
  host.isolate:
    steps:
      name: &name
        when: '!with.device.matches("^[\\w.-]+$")'
        fail: {code: parameters, message: "`device` is a host name or an agent id, without wildcards"}
      ids: &ids
        method: GET
        path: /devices/queries/devices/v1
        query:
          filter: >-
            ${with.device.matches("^[0-9a-f]{32}$") ? "device_id" : "hostname"}:'${with.device}'
          limit: 100
        result: ${response.json.resources}
      entries: &entries  # The filter also finds similar names.
        when: size(steps.ids) > 0
        method: GET
        path: /devices/entities/devices/v2
        query: {ids: "${steps.ids}"}
        result: ${response.json.resources.filter(h, with.device.lowerAscii() in [h.device_id, coalesce(h.hostname, "").lowerAscii()])}
      active: &active  # A reinstalled host gets a new entry, and the old one stays for weeks.
        result: ${coalesce(steps.entries, []).filter(h, timestamp(call.now) - timestamp(coalesce(h.last_seen, call.now)) < duration("7d"))}
      hosts: &hosts {result: "${size(steps.active) > 0 ? steps.active : coalesce(steps.entries, [])}"}
      none: &none
        when: size(steps.hosts) == 0
        fail: {code: not_found, message: "Falcon has no host ${with.device}"}
      several: &several
        when: size(steps.hosts) > 1 || size(steps.ids) == 100
        fail: {code: ambiguous, message: "several hosts match; give an agent id: ${steps.hosts.map(h, h.device_id)}"}
      was_isolated: &was_isolated {result: '${steps.hosts[0].status in ["contained", "containment_pending"]}'}
      contain:
        when: "!steps.was_isolated"
        method: POST
        path: /devices/entities/devices-actions/v2
        query: {action_name: contain}
        json: {ids: ["${steps.hosts[0].device_id}"]}
      confirm:
        method: GET
        path: /devices/entities/devices/v2
        query: {ids: "${steps.hosts[0].device_id}"}
        poll: {until: 'response.json.resources[0].status == "contained"', every: 2s, timeout: 1h}
    output: {isolated: true, was_isolated: "${steps.was_isolated}", device_id: "${steps.hosts[0].device_id}"}

  host.release:
    steps:
      name: *name
      ids: *ids
      entries: *entries
      active: *active
      hosts: *hosts
      none: *none
      several: *several
      was_isolated: *was_isolated
      lift:
        when: steps.was_isolated
        method: POST
        path: /devices/entities/devices-actions/v2
        query: {action_name: lift_containment}
        json: {ids: ["${steps.hosts[0].device_id}"]}
      confirm:
        method: GET
        path: /devices/entities/devices/v2
        query: {ids: "${steps.hosts[0].device_id}"}
        poll: {until: 'response.json.resources[0].status == "normal"', every: 2s, timeout: 1h}
    output: {released: true, was_isolated: "${steps.was_isolated}", device_id: "${steps.hosts[0].device_id}"}

  alert.verdict:  # It needs the scope Alerts: write. Falcon keeps a verdict as a tag.
    steps:
      tag: {result: '${with.verdict == "benign" ? "ignored" : with.verdict}'}
      update:
        foreach: {in: 'with.alerts.filter(a, a.product == "CrowdStrike Falcon").map(a, a.id).chunks(100)', as: ids}
        method: PATCH
        path: /alerts/entities/alerts/v3
        json:
          composite_ids: ${ids}
          action_parameters: >-
            ${["true_positive", "false_positive", "ignored"].filter(tag, tag != steps.tag).map(tag, {"name": "remove_tag", "value": tag})
            + [{"name": "add_tag", "value": steps.tag}, {"name": "update_status", "value": "closed"}, {"name": "append_comment", "value": with.note}]}
        errors: [{when: response.status < 300 && !has(response.json.meta), code: bad_answer, message: this is not Falcon}]

examples:
  its own alerts get the verdict:
    action: alert.verdict
    with: {alerts: [{id: "c:ind:1", product: CrowdStrike Falcon}, {id: da1, product: Microsoft Defender}], verdict: false_positive, note: INC-1}
    exchanges:
      - request:
          method: PATCH
          path: /alerts/entities/alerts/v3
          json: {composite_ids: ["c:ind:1"], action_parameters: [{value: true_positive}, {value: ignored}, {name: add_tag, value: false_positive}, {value: closed}, {value: INC-1}]}
        response: {json: {meta: {}, errors: []}}
  it succeeds when the sensor confirms:
    action: host.isolate
    with: {device: pc-1}
    exchanges:
      - &query {request: {method: GET, query: {filter: "hostname:'pc-1'"}}, response: {json: {resources: [ef55ff16f66f43360266b95db6f8feca, e2c3a4249d77070058649dbd822dcafa], errors: []}}}
      - request: {method: GET, path: /devices/entities/devices/v2, query: {ids: [ef55ff16f66f43360266b95db6f8feca, e2c3a4249d77070058649dbd822dcafa]}}
        response: {json: {resources: [{device_id: e2c3a4249d77070058649dbd822dcafa, hostname: PC-10}, {device_id: ef55ff16f66f43360266b95db6f8feca, hostname: PC-1, status: normal}]}}
      - {request: {method: POST, query: {action_name: contain}, json: {ids: [ef55ff16f66f43360266b95db6f8feca]}}, response: &taken {status: 202, json: {errors: []}}}
      - {request: {method: GET}, response: {json: {resources: [{status: containment_pending}]}}}
      - &contained {request: {method: GET}, response: {json: {resources: [{device_id: ef55ff16f66f43360266b95db6f8feca, hostname: PC-1, status: contained}]}}}
    output: {isolated: true, was_isolated: false, device_id: ef55ff16f66f43360266b95db6f8feca}
  two hosts have the name:
    action: host.isolate
    with: {device: pc-1}
    exchanges:
      - *query
      - {request: {method: GET}, response: {json: {resources: [{device_id: ef55ff16f66f43360266b95db6f8feca, hostname: PC-1}, {device_id: e2c3a4249d77070058649dbd822dcafa, hostname: pc-1}]}}}
    error: ambiguous
  containment is lifted:
    action: host.release
    with: {device: pc-1}
    exchanges:
      - *query
      - *contained
      - {request: {method: POST, query: {action_name: lift_containment}}, response: *taken}
      - {request: {method: GET}, response: {json: {resources: [{status: normal}]}}}
    output: {released: true, was_isolated: true}
  a reinstalled host is its active entry:
    action: host.isolate
    with: {device: pc-1}
    exchanges:
      - *query
      - request: {method: GET}
        response:
          json:
            resources:
              - {device_id: e2c3a4249d77070058649dbd822dcafa, hostname: PC-1, status: normal, last_seen: "2025-12-01T08:00:00Z"}
              - {device_id: ef55ff16f66f43360266b95db6f8feca, hostname: PC-1, status: contained, last_seen: "2025-12-31T08:00:00Z"}
      - *contained
    output: {device_id: ef55ff16f66f43360266b95db6f8feca}
  hosts can be contained:
    action: preflight
    exchanges: [&count {request: {method: GET}, response: {json: {meta: {pagination: {total: 9000}}}}}, {request: {method: POST}, response: {status: 404}}]
  the client may only read: {action: preflight, exchanges: [*count, {request: {method: POST}, response: {status: 403}}], error: denied}
  alerts come in pages, and again when their severity rises:
    action: alerts/alerts
    with: {since: "2025-12-31T23:00:00.000Z", until: "2026-01-01T00:00:00.000Z"}
    exchanges:
      - request: {method: POST, json: {filter: "updated_timestamp:>='2025-12-31T23:00:00.000Z'+updated_timestamp:<='2026-01-01T00:00:00.000Z'"}}
        response: {json: {meta: {pagination: {after: p}}, resources: [{composite_id: a1}]}}
      - {request: {method: POST, json: {after: p}}, response: {json: {meta: {pagination: {}}, resources: [{composite_id: a1, severity: 90}]}}}
    output: {alerts: [{id: a1 unrated}, {id: a1 5}]}
