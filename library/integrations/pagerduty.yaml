# url = "https://events.pagerduty.com" (Europe: events.eu.pagerduty.com)
integration: pagerduty
summary: Pages the people on call for a PagerDuty service, by the Events API v2
tried_against: No real server. The examples are model-written after PagerDuty's pages on alert events and change events.
connection:
  url: {about: the address of the API, default: "https://events.pagerduty.com"}
calls_per_minute: 120
secrets:
  routing_key: {about: the integration key of the service}
settings:
  severities:
    about: PagerDuty's severity for each severity of a message, in lower case; any other is `error`
    default: {fatal: critical, critical: critical, p1: critical, medium: warning, warning: warning, p3: warning,
              low: info, info: info, informational: info, p4: info}
error_message: ${coalesce(response.json.errors, response.json.message, response.text.truncate(100))}
errors:
  - {when: 'response.status < 300 && response.json.status != "success"', code: refused}

preflight:
  steps:
    resolve_nothing:
      method: POST
      path: /v2/enqueue
      json: {routing_key: "${secrets.routing_key}", event_action: resolve, dedup_key: cordon-connection-test}
  output: {detail: PagerDuty accepts events with this key; only a real page shows whom it reaches}

actions:
  notify:
    steps:
      update:                 # a change event is shown beside the service's alerts, and pages nobody
        when: coalesce(with.severity) == "update"
        method: POST
        path: /v2/change/enqueue
        json: {routing_key: "${secrets.routing_key}", payload: {summary: "${with.text.truncate(1024)}", source: cordon}}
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

examples:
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
