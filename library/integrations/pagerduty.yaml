# url = "https://events.pagerduty.com" (Europe: events.eu.pagerduty.com), and urls.rest = "https://api.pagerduty.com" (api.eu.pagerduty.com)
integration: pagerduty
summary: Pages the people on call for a PagerDuty service, and takes their answers back
tried_against: No real server. The examples and the tests' mock are model-written after PagerDuty's OpenAPI descriptions of its Events API v2 and its REST API.
connection:
  url: {about: the address of the API, default: "https://events.pagerduty.com"}
  urls.rest: {about: the address of the REST API, default: "https://api.pagerduty.com"}
calls_per_minute: 120
secrets:
  routing_key: {about: the integration key of the service}
  api_key: {about: "a read-only key of the REST API, so that acknowledgements, notes and resolutions come back", optional: true}
settings:
  severities:
    about: PagerDuty's severity for each severity of a message, in lower case; any other is `error`
    default: {fatal: critical, critical: critical, p1: critical, medium: warning, warning: warning, p3: warning,
              low: info, info: info, informational: info, p4: info}
error_message: ${coalesce(response.json.errors, response.json.error.message, response.json.message, response.text.truncate(100))}

preflight:
  steps:
    resolve_nothing: &event
      method: POST
      path: /v2/enqueue
      json: {routing_key: "${secrets.routing_key}", event_action: resolve, dedup_key: cordon-connection-test}
      errors: &unconfirmed [{when: 'response.status < 300 && response.json.status != "success"', code: refused}]
    read: &rest
      when: '"api_key" in call.secrets'
      api: rest
      method: GET
      path: /incidents
      headers: {Authorization: "Token token=${secrets.api_key}", Accept: application/vnd.pagerduty+json;version=2}
      query: {limit: 1}
      result: ${response.json.incidents}
  output:
    detail: >-
      PagerDuty accepts events with this key${steps.read == null ? "" : ", and its incidents can be read"}; only a real page shows whom it reaches

actions:
  notify:
    steps:
      update:                 # a change event is shown beside the service's alerts, and pages nobody
        when: coalesce(with.severity) == "update"
        method: POST
        path: /v2/change/enqueue
        json: {routing_key: "${secrets.routing_key}", payload: {summary: "${with.text.truncate(1024)}", source: cordon}}
        errors: *unconfirmed
      trigger:
        when: coalesce(with.severity) != "update"
        method: POST
        path: /v2/enqueue
        json:
          routing_key: ${secrets.routing_key}
          event_action: trigger
          dedup_key: ${with.key}  # A repeat joins the same alert.
          client: Cordon
          links: '${has(with.link) ? [{"href": with.link, "text": "Open in Cordon"}] : []}'
          payload:
            summary: ${with.text.truncate(1024)}
            source: cordon
            severity: ${coalesce(settings.severities[coalesce(with.severity, "").lowerAscii()], "error")}
            custom_details: {text: "${with.text}", run: "${coalesce(with.run)}"}
        errors: *unconfirmed

  # Its id is the alert's key. A further trigger notifies nobody once the alert is acknowledged. So a further page
  # replaces the alert, unless PagerDuty says that it still rings.
  incident.show:
    steps:
      is_ringing:
        <<: *rest
        when: with.pages && has(with.id) && "api_key" in call.secrets
        query: {incident_key: "${with.id}", date_range: all}
        answer: text
        accept: response.status >= 300  # A page must not depend on this key.
        result: ${coalesce(response.json.incidents, []).exists(i, i.status == "triggered")}
      is_replaced:
        result: >-
          ${has(with.id) && with.status != "closed" && (with.previous_status == "closed" || with.pages && !coalesce(steps.is_ringing, false))}
      alert: {result: "${has(with.id) && !steps.is_replaced ? with.id : with.change_key}"}
      trigger:
        <<: *event
        when: with.pages || steps.is_replaced
        json:
          routing_key: ${secrets.routing_key}
          event_action: trigger
          dedup_key: ${steps.alert}
          client: Cordon
          links: '${has(with.link) ? [{"href": with.link, "text": "Open in Cordon"}] : []}'
          payload:
            summary: '${(has(with.note) && !with.pages ? with.note + " " + with.text : with.text).truncate(1024)}'
            source: cordon
            severity: ${coalesce(settings.severities[with.severity], "error")}
            custom_details: {text: "${with.text}"}
      acknowledge:
        <<: *event
        when: with.status == "acknowledged" && with.previous_status != "acknowledged"
        json: {routing_key: "${secrets.routing_key}", event_action: acknowledge, dedup_key: "${steps.alert}"}
      ended:  # The replaced alert, one that a failed page may have left, and that of a closed incident.
        result: >-
          ${(steps.is_replaced && with.previous_status != "closed" ? [with.id] : [])
          + (with.may_have_paged && steps.alert != with.change_key ? [with.change_key] : [])
          + (with.status == "closed" && with.previous_status != "closed" ? [steps.alert] : [])}
      resolve:
        <<: *event
        foreach: {in: steps.ended, as: key}
        json: {routing_key: "${secrets.routing_key}", event_action: resolve, dedup_key: "${key}"}
      news:
        <<: *event
        when: has(with.note) && !with.pages && with.status == with.previous_status
        path: /v2/change/enqueue
        json: {routing_key: "${secrets.routing_key}", payload: {summary: "${with.note.truncate(1024)}", source: cordon}}
    output: {id: "${steps.alert}"}

  incident.changes:
    steps:
      found: {<<: *rest, query: {incident_key: "${with.id}", date_range: all}}
      incident: {result: "${coalesce(steps.found[0])}"}
      notes:
        <<: *rest
        when: steps.incident != null
        path: /incidents/${steps.incident.id}/notes
        query: {}
        result: >-
          ${response.json.notes.filter(n, n.user.type == "user_reference")
            .map(n, {"id": n.id, "kind": "commented", "user": n.user.id, "name": coalesce(n.user.summary, ""), "text": n.content, "at": n.created_at})}
      log:  # Cordon's own events have a service as their agent. An acknowledgement may have timed out since.
        <<: *rest
        when: steps.incident != null && steps.incident.status != "triggered"
        path: /incidents/${steps.incident.id}/log_entries
        query: {limit: 100}
        pages: {while: "coalesce(response.json.more, false)", query: {offset: "${pages.count * 100}"}}
        result: ${response.json.log_entries.filter(e, coalesce(e.agent.type, "") == "user_reference")}
      kinds:  # A merge into another of PagerDuty's incidents resolves this one, and ends nothing.
        result: >-
          ${[["acknowledge_log_entry", "acknowledged"]]
          + (coalesce(steps.incident.status, "") == "resolved" && coalesce(steps.incident.resolve_reason) == null ? [["resolve_log_entry", "closed"]] : [])}
    output:
      changes: >-
        ${coalesce(steps.notes, []) + steps.kinds.map(k, coalesce(steps.log, []).filter(e, e.type == k[0])
          .map(e, {"id": e.id, "kind": k[1], "user": e.agent.id, "name": coalesce(e.agent.summary, "")})).flatten()}

examples:
  the first page makes the alert:
    action: incident.show
    with: &page {change_key: k-1, status: open, previous_status: open, pages: true, may_have_paged: false, severity: critical, text: INC-1 is open}
    exchanges: [{request: {method: POST, json: {event_action: trigger, dedup_key: k-1}}, response: &taken {status: 202, json: {status: success}}}]
    output: {id: k-1}
  news joins an alert that still rings:
    action: incident.show
    secrets: &both {api_key: made-up}
    with: &news {<<: *page, id: k-1, change_key: k-2}
    exchanges:
      - request: {method: GET, path: /incidents, query: {incident_key: k-1}, headers: {Authorization: Token token=made-up}}
        response: {json: {incidents: [{id: PT4KHLK, status: triggered}]}}
      - {request: {method: POST, json: {event_action: trigger, dedup_key: k-1}}, response: *taken}
    output: {id: k-1}
  news replaces an alert that may be acknowledged:
    action: incident.show
    with: *news
    exchanges:
      - &renewed {request: {method: POST, json: {event_action: trigger, dedup_key: k-2}}, response: *taken}
      - &resolved {request: {method: POST, json: {event_action: resolve, dedup_key: k-1}}, response: *taken}
    output: {id: k-2}
  a page outlasts an expired key of the REST API:
    action: incident.show
    secrets: *both
    with: *news
    exchanges: [{request: {method: GET}, response: {status: 401}}, *renewed, *resolved]
    output: {id: k-2}
  a closure also resolves the alert of a page whose answer was lost:
    action: incident.show
    with: {<<: *news, status: closed, pages: false, may_have_paged: true}
    exchanges: [{request: {method: POST, json: {event_action: resolve, dedup_key: k-2}}, response: *taken}, *resolved]
  a reopened incident gets an acknowledged alert:
    action: incident.show
    with: {<<: *news, status: acknowledged, previous_status: closed, pages: false}
    exchanges: [*renewed, {request: {method: POST, json: {event_action: acknowledge, dedup_key: k-2}}, response: *taken}]
    output: {id: k-2}
  only people's changes come back:
    action: incident.changes
    secrets: *both
    with: {id: k-1}
    exchanges:
      - {request: {method: GET, path: /incidents}, response: {json: {incidents: [{id: PT4KHLK, status: resolved, resolve_reason: null}]}}}
      - request: {method: GET, path: /incidents/PT4KHLK/notes}
        response: {json: {notes: [{id: N1, content: Looking, created_at: "2026-01-01T00:00:00Z", user: &ann {id: PXPGF42, type: user_reference, summary: Ann}}]}}
      - request: {method: GET, path: /incidents/PT4KHLK/log_entries}
        response:
          json:
            more: false
            log_entries: [{id: L2, type: resolve_log_entry, agent: *ann}, {id: L1, type: acknowledge_log_entry, agent: {id: PIJ90N7, type: service_reference}}]
    output: {changes: [{id: N1, kind: commented, user: PXPGF42, text: Looking}, {id: L2, kind: closed, user: PXPGF42}]}
  nothing comes back without a key of the REST API:
    action: incident.changes
    with: {id: k-1}
    exchanges: []
    output: {changes: []}
  a page:
    action: notify
    with: {severity: P1, text: Ransomware on web-1, key: &key 019b76da-a800-7c31-9f4e-52d08b6ae1c7/page/0}
    exchanges:
      - request:
          method: POST
          path: /v2/enqueue
          json: {routing_key: <routing_key>, dedup_key: *key, payload: {summary: Ransomware on web-1, severity: critical}}
        response: {status: 202, json: {status: success, message: Event processed, dedup_key: *key}}
  an update:
    action: notify
    with: {severity: update, text: Further hosts, key: *key}
    exchanges:
      - request: {method: POST, path: /v2/change/enqueue, json: {payload: {summary: Further hosts}}}
        response: {status: 202, json: {status: success}}
  a link:
    action: notify
    with: {text: hello, key: *key, link: &link "https://cordon.example.org/incidents/INC-7"}
    exchanges: [{request: {method: POST, json: {links: [{href: *link}]}}, response: {status: 202, json: {status: success}}}]
  a wrong key:
    action: notify
    with: {text: hello, key: *key}
    exchanges:
      - request: {method: POST, json: {payload: {severity: error}}}
        response: {status: 400, body: Invalid routing key}
    error: {code: refused, message: Invalid routing key}
  the key is accepted:
    action: preflight
    exchanges: [{request: {method: POST, json: {event_action: resolve}}, response: {status: 202, json: {status: success}}}]
