# url = "https://elastic.corp.example:9200", with `user` and `password_file`, or the secret `api_key`.
# Documents follow the Elastic Common Schema. A playbook's `where` sees only the fields that the step `events` maps.
integration: elastic
summary: Searches logins and alerts in Elasticsearch
tried_against: OpenSearch 2.19 with model-written documents, once, outside the tests; no Elasticsearch. The examples are model-written after Elasticsearch's page "Search API".
secrets:
  api_key: {about: an encoded API key that may read the indices, optional: true}
settings:
  logs: {about: the indices with logins, default: logs-*}
  alerts: {about: the indices with alerts, default: .alerts-security.alerts-*}
headers: {Authorization: '${has(secrets.api_key) ? "ApiKey " + secrets.api_key : null}'}
error_message: ${coalesce(response.json.error.root_cause[0].reason, response.json.error.reason)}

preflight:
  steps:
    logs: {method: GET, path: "/${settings.logs}/_count", query: {allow_no_indices: false}}
  output: {detail: "`${settings.logs}` has ${steps.logs.count} documents"}

actions:
  events.search:
    steps:
      kind:
        when: '!(with.class in ["authentication", "detection_finding"])'
        fail: {code: unsupported, message: "only authentication and detection_finding are mapped, not ${with.class}"}
      unmapped:  # A comparison with a field that no event gets would pass for "none found".
        result: >-
          ${with.filter.map(f, f.field).filter(name, !(name in ["class_uid", "time", "activity_id", "status_id", "severity_id",
            "user.name", "src_endpoint.ip", "device.hostname", "finding_info.title", "finding_info.uid", "metadata.uid", "dst_endpoint.ip"]))}
      comparable:
        when: size(steps.unmapped) > 0
        fail: {code: unsupported, message: "events have no `${steps.unmapped[0]}`; compare another field, or extend the integration"}
      is_login: {result: '${with.class == "authentication"}'}
      ecs:
        result:
          fields: {src_endpoint.ip: source.ip, dst_endpoint.ip: destination.ip, user.name: user.name}
          severities: {low: 2, medium: 3, high: 4, critical: 5}
          outcomes: {success: 1, failure: 2}
      conditions:
        result:
          - range: {"@timestamp": {gte: "${with.since_ms}", lte: "${with.until_ms}", format: epoch_millis}}
          - terms: '${steps.is_login ? {"event.category": ["authentication"]} : {"event.kind": ["signal", "alert"]}}'
          - '${with.filter.filter(f, f.field in steps.ecs.fields).map(f, {"terms": {steps.ecs.fields[f.field]: f.values}})}'
          - >-
            ${with.filter.filter(f, steps.is_login && f.field == "status_id" && f.values.all(v, v in [1, 2]))
              .map(f, {"terms": {"event.outcome": f.values.map(v, v == 1 ? "success" : "failure")}})}
      search:
        method: POST
        path: "/${steps.is_login ? settings.logs : settings.alerts}/_search"
        query: {allow_no_indices: false, allow_partial_search_results: false}
        json:
          size: ${[with.limit, 5000].min()}
          sort: [{"@timestamp": desc}]
          query: {bool: {filter: "${steps.conditions.flatten()}"}}
          _source: false
          fields: ["@timestamp", event.type, event.outcome, user.name, source.ip, destination.ip, host.name, rule.name,
                   kibana.alert.rule.name, kibana.alert.severity]
        errors:
          - when: response.json.timed_out || response.json._shards.failed > 0 || coalesce(response.json._clusters.skipped, 0) > 0
            code: unavailable
            message: only a part of the indices was searched
        result: ${response.json.hits}
      events:
        foreach: {in: steps.search.hits, as: hit}
        result:
          class_uid: ${with.class_uid}
          time: ${unixMillis(hit.fields["@timestamp"][0])}
          activity_id: '${steps.is_login && "end" in coalesce(hit.fields["event.type"], []) ? 2 : 1}'
          status_id: '${steps.is_login ? coalesce(steps.ecs.outcomes[hit.fields["event.outcome"][0]], 0) : 0}'
          severity_id: ${coalesce(steps.ecs.severities[hit.fields["kibana.alert.severity"][0]], 1)}
          user: {name: '${coalesce(hit.fields["user.name"][0])}'}
          src_endpoint: {ip: '${coalesce(hit.fields["source.ip"][0])}'}
          dst_endpoint: {ip: '${coalesce(hit.fields["destination.ip"][0])}'}
          device: {hostname: '${canonical("host", coalesce(hit.fields["host.name"][0]))}'}
          finding_info: >-
            ${steps.is_login ? null
            : {"uid": hit._id, "title": coalesce(hit.fields["kibana.alert.rule.name"][0], hit.fields["rule.name"][0])}}
          metadata: {uid: "${hit._id}"}
    output: {events: "${steps.events}", truncated: "${steps.search.total.value > size(steps.events)}"}

examples:
  logins from one address:
    action: events.search
    with:
      {class: authentication, class_uid: 3002, since_ms: 1, until_ms: 2, limit: 1,
       filter: [{field: src_endpoint.ip, values: [192.0.2.66]}, {field: status_id, values: [1]}, {field: activity_id, values: [1]}]}
    exchanges:
      - request:
          method: POST
          path: /logs-%2A/_search
          json: {size: 1, query: {bool: {filter: [{}, {}, {terms: {source.ip: [192.0.2.66]}}, {terms: {event.outcome: [success]}}]}}}
        response:
          json:
            timed_out: false
            _shards: {failed: 0}
            hits:
              total: {value: 2}
              hits: [{_id: d1, fields: {"@timestamp": ["2026-01-01T00:00:00.000Z"], event.outcome: [success], user.name: [alice]}}]
    output: {events: [{class_uid: 3002, time: 1767225600000, status_id: 1, user: {name: alice}}], truncated: true}
  an alert:
    action: events.search
    with: &alerts {class: detection_finding, class_uid: 2004, since_ms: 1, until_ms: 2, limit: 10, filter: []}
    exchanges:
      - request: {method: POST, path: /.alerts-security.alerts-%2A/_search}
        response:
          json:
            timed_out: false
            _shards: {failed: 0}
            hits:
              total: {value: 1}
              hits: [{_id: a1, fields: {"@timestamp": ["2026-01-01T00:00:00Z"], kibana.alert.severity: [high], rule.name: [Miner]}}]
    output: {events: [{severity_id: 4, finding_info: {uid: a1, title: Miner}}], truncated: false}
  a failed shard is not an empty result:
    action: events.search
    with: *alerts
    exchanges: [{request: {method: POST}, response: {json: {timed_out: false, _shards: {failed: 1}, hits: {hits: []}}}}]
    error: unavailable
  the indices exist: {action: preflight, exchanges: [{request: {method: GET}, response: {json: {count: 5}}}]}
  a field that is not mapped is not an empty result:
    action: events.search
    with: {class: authentication, class_uid: 3002, since_ms: 1, until_ms: 2, limit: 1, filter: [{field: src_endpoint.port, values: [22]}]}
    error: unsupported
