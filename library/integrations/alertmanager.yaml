# Playbooks send to `webhook:CONNECTION`.
integration: alertmanager
summary: Messages as alerts of Prometheus Alertmanager, which routes them
tried_against: Alertmanager 0.25. The examples are model-written after its answers.
connection:
  url: {about: "the server, as https://HOST:9093"}
settings:
  labels: {about: more labels for routing, default: {}}
  firing_for: {about: how long an alert fires, default: 1h}
error_message: ${coalesce(response.json.message, response.json)}

preflight:
  steps:
    status: {method: GET, path: /api/v2/status}
  output: {detail: "Alertmanager ${steps.status.versionInfo.version} answers"}

actions:
  notify:
    steps:
      labels:  # The labels identify an alert, so a repeat updates it.
        result: {alertname: Cordon, message: "${with.key}", severity: '${coalesce(with.severity, "none")}'}
      send:
        method: POST
        path: /api/v2/alerts
        json:
          - labels: ${settings.labels.merge(steps.labels)}
            annotations: {summary: "${with.subject}", description: "${with.text}", run: "${coalesce(with.run)}"}
            startsAt: ${call.now}
            endsAt: ${timestamp(call.now) + duration(settings.firing_for)}
        errors: [{when: 'response.status < 300 && response.text != ""', code: bad_answer, message: this is not Alertmanager}]

examples:
  an alert:
    action: notify
    settings: {labels: {team: soc}}
    with: {severity: high, subject: Blocked, text: Blocked, key: &key 019b76da-a800-7c31-9f4e-52d08b6ae1c7/tell/0}
    exchanges:
      - request:
          method: POST
          path: /api/v2/alerts
          json: [{labels: {team: soc, severity: high, message: *key}, endsAt: "2026-01-01T01:00:00Z"}]
        response: {status: 200}
  it answers:
    action: preflight
    exchanges: [{request: {method: GET, path: /api/v2/status}, response: {json: {versionInfo: {version: 0.25.0}}}}]
    output: {detail: Alertmanager 0.25.0 answers}
