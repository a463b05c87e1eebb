mapping: github
summary: Alerts of GitHub's secret scanning, from its API or its webhook. The secret is left out
let:
  alert: coalesce(record.alert, record)
rules:
  - {when: has(record.zen), ignore: true}  # The first request of a new webhook.
  - when: has(alert.secret_type) && has(record.repository.full_name)
    let:
      is_resolved: coalesce(alert.state, "") == "resolved" || has(alert.resolution)
      is_inactive: coalesce(alert.validity, "") == "inactive"
      is_public: coalesce(alert.publicly_leaked, false)
    class: detection_finding
    techniques: "['T1552.001']"
    event:
      activity_id: "${is_resolved ? 3 : 1}"
      time: ${alert.created_at}
      severity_id: '${is_resolved ? 1 : is_inactive ? 2 : is_public ? 5 : 4}'
      finding_info:
        uid: ${record.repository.full_name}/${alert.number}
        title: ${coalesce(alert.secret_type_display_name, alert.secret_type)} in ${record.repository.full_name}
        types: '${is_public && !is_inactive ? ["stolen_credential"] : null}'
        analytic: {type_id: 1, uid: "${alert.secret_type}", name: "${alert.secret_type_display_name}"}
        modified_time: ${alert.updated_at}
        src_url: ${alert.html_url}
      resources: [{type: Repository, name: "${record.repository.full_name}"}]
      metadata: {product: {name: GitHub}}
      unmapped: '${alert.merge({"secret": null, "repository": null})}'

examples:
  - name: a token has become public
    origin: model-written after GitHub's OpenAPI description
    input: |
      {"number":2,"created_at":"2026-03-02T09:00:00Z","state":"open","secret_type":"slack_api_token","secret":"x","publicly_leaked":true,"repository":{"full_name":"acme/shop"}}
    events: [{severity_id: 5, finding_info: {uid: acme/shop/2, title: slack_api_token in acme/shop, types: [stolen_credential]}, unmapped: {secret: null}}]
