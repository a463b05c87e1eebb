# url = "https://elastic.corp.example:9200", with `user` and `password_file`, or the secret `api_key`.
# Documents follow the Elastic Common Schema. The mapping `elastic` reads them, as it reads the alerts that a hook gets.
integration: elastic
summary: Searches logins and alerts in Elasticsearch
tried_against: No real server. The examples are model-written after Elasticsearch's page "Search API".
connection:
  url: {about: "the server, as https://HOST:9200"}
  user: {about: "an account, unless you have an API key", optional: true}
  password_file: {about: its password}
secrets:
  api_key: {about: an encoded API key that may read the indices, optional: true}
settings:
  logs: {about: the indices with logins, default: logs-*}
  alerts: {about: the indices with alerts, default: .alerts-security.alerts-*}
headers: {Authorization: '${has(secrets.api_key) ? "ApiKey " + secrets.api_key : null}'}
error_message: ${coalesce(response.json.error.root_cause[0].reason, response.json.error.reason)}

preflight:
  steps:
    logs: {method: POST, path: "/${settings.logs}/_search", query: {allow_no_indices: false}, json: {size: 0}, result: "${response.json.hits.total.value}"}
    alerts:  # Only Elastic Security has these indices.
      method: POST
      path: /${settings.alerts}/_search
      query: {allow_no_indices: false}
      json: {size: 0}
      accept: response.status == 404
      result: "${response.status == 404 ? null : response.json.hits.total.value}"
  output: {detail: '`${settings.logs}` can be searched; `${settings.alerts}` ${steps.alerts == null ? "is missing or hidden, so no alert is found" : "too"}'}

actions:
  events.search:
    steps:
      kind:
        when: '!(with.class in ["authentication", "detection_finding"])'
        fail: {code: unsupported, message: "only authentication and detection_finding are mapped, not ${with.class}"}
      unmapped:  # A comparison with a field that no event gets would pass for "none found".
        result: >-
          ${with.filter.map(f, f.field).filter(name, !(name in ["class_uid", "time", "activity_id", "status_id", "severity_id",
            "user.name", "src_endpoint.ip", "dst_endpoint.ip", "device.hostname", "finding_info.title", "finding_info.uid", "metadata.uid"]
            || with.class == "detection_finding" && name in ["message", "finding_info.analytic.uid"]))}
      comparable:
        when: size(steps.unmapped) > 0
        fail: {code: unsupported, message: "events have no `${steps.unmapped[0]}`; compare another field, or extend the integration"}
      compared: {result: "${with.filter.map(f, f.field)}"}
      is_login: {result: '${with.class == "authentication"}'}
      ecs:
        result:
          fields:  # Wherever the mapping may find a value.
            src_endpoint.ip: [source.ip, client.ip, source.address, &counted kibana.alert.threshold_result.terms.value]
            dst_endpoint.ip: [destination.ip, server.ip, destination.address, *counted]
            user.name: [user.name, user.target.name, *counted]
          outcomes: {success: 1, failure: 2}
      host_fields: {result: [host.name, host.hostname]}
      wanted: {result: "${[with.limit, 5000].min()}"}  # One more is read, to see whether there are more.
      conditions:
        result:
          - range: {"@timestamp": {gte: "${with.since_ms}", lte: "${with.until_ms}", format: epoch_millis}}
          - terms: '${steps.is_login ? {"event.category": ["authentication"]} : {"event.kind": ["signal", "alert"]}}'
          - '${with.filter.filter(f, f.field in steps.ecs.fields).map(f, {"bool": {"should": steps.ecs.fields[f.field].map(name, {"terms": {name: f.values}})}})}'
          - >-
            ${with.filter.filter(f, steps.is_login && f.field == "status_id" && f.values.all(v, v in [1, 2]))
              .map(f, {"terms": {"event.outcome": f.values.map(v, v == 1 ? "success" : "failure")}})}
          # Names are stored in any case. A query has room for about 1,000 clauses.
          - >-
            ${with.filter.filter(f, f.field == "device.hostname" && size(f.values) * size(steps.host_fields) <= 900)
              .map(f, {"bool": {"should": steps.host_fields.map(name,
                f.values.map(v, {"term": {name: {"value": v, "case_insensitive": true}}})).flatten()}})}
      search:
        method: POST
        path: "/${steps.is_login ? settings.logs : settings.alerts}/_search"
        query: {allow_no_indices: false, allow_partial_search_results: false, preference: "${call.key}"}  # All pages come from the same copies.
        json:
          size: ${[steps.wanted + 1, 200].min()}
          sort: [{"@timestamp": desc}]
          query: {bool: {filter: "${steps.conditions.flatten()}"}}
          _source: {excludes: [event.original, kibana.alert.rule.parameters, kibana.alert.rule.note, kibana.alert.rule.setup]}
          fields: ["@timestamp", event.type, event.outcome, host.name, rule.name, kibana.alert.rule.name]
        errors:
          - when: response.json.timed_out || response.json._shards.failed > 0 || coalesce(response.json._clusters.skipped, 0) > 0
            code: unavailable
            message: only a part of the indices was searched
        pages:
          while: pages.count * 200 <= steps.wanted && size(response.json.hits.hits) > 0 && response.json.hits.total.value > pages.count * 200
          json: {from: "${pages.count * 200}", size: "${[steps.wanted + 1 - pages.count * 200, 200].min()}"}
        records:  # A login has the same fields as an alert about it. It only lacks a rule.
          in: >-
            response.json.hits.hits.map(h, h.merge({"_source": coalesce(h._source, h.fields).merge({
              "_id": h._id, "@timestamp": coalesce(h.fields["@timestamp"][0]),
              "kibana.alert.rule.name": coalesce(h.fields["kibana.alert.rule.name"][0], h.fields["rule.name"][0], "")})}))
          as: hit
          mapping: elastic
        result: >-
          ${(steps.is_login ? {"class_uid": with.class_uid, "time": event.time, "device": coalesce(event.device), "severity_id": 1,
              "activity_id": "end" in coalesce(hit.fields["event.type"], []) ? 2 : 1,
              "status_id": coalesce(steps.ecs.outcomes[hit.fields["event.outcome"][0]], 0)}
            : event.merge({"unmapped": null, "status_id": coalesce(event.status_id, 0)}))
          .merge({"metadata": event.metadata.merge({"uid": hit._id}),
            "user": coalesce(coalesce(event.evidences, []).filter(e, has(e.user))[0].user),
            "all_values": size(coalesce(event.evidences, [])) < 2 ? null : {
              "user.name": "user.name" in steps.compared ? event.evidences.map(e, coalesce(e.user.name)) : null,
              "src_endpoint.ip": event.evidences.map(e, coalesce(e.src_endpoint.ip)),
              "dst_endpoint.ip": event.evidences.map(e, coalesce(e.dst_endpoint.ip)),
              "device.hostname": "device.hostname" in steps.compared ? event.evidences.map(e, coalesce(e.device.hostname)) : null},
            "src_endpoint": coalesce(coalesce(event.evidences, []).filter(e, has(e.src_endpoint))[0].src_endpoint),
            "dst_endpoint": coalesce(coalesce(event.evidences, []).filter(e, has(e.dst_endpoint))[0].dst_endpoint)})}
      events:  # A document that arrives during the search moves another one to the next page too.
        result: ${steps.search.filter(e, has(e.class_uid)).distinct().take(with.limit, 3500000)}
      unread: {result: "${steps.search.filter(e, has(e.unread)).map(e, e.unread)}"}
    output:
      events: ${steps.events}
      truncated: ${size(steps.search) > steps.wanted || size(steps.search.filter(e, has(e.class_uid)).distinct()) > size(steps.events)}
      incomplete: '${size(steps.unread) == 0 ? null : string(size(steps.unread)) + " documents were not read, the first because " + steps.unread[0]}'

examples:
  logins from one address on one host:
    action: events.search
    with:
      {class: authentication, class_uid: 3002, since_ms: 1767139200000, until_ms: 1767225600000, limit: 1,
       filter: [{field: src_endpoint.ip, values: [192.0.2.66]}, {field: status_id, values: [1]}, {field: device.hostname, values: [db-1]}]}
    exchanges:
      - request:
          method: POST
          path: /logs-%2A/_search
          json:
            size: 2
            query:
              bool:
                filter:
                  - {}
                  - {}
                  - bool: {should: [{terms: {source.ip: [192.0.2.66]}}, {}, {}, {}]}
                  - terms: {event.outcome: [success]}
                  - bool: {should: [{term: {host.name: {value: db-1, case_insensitive: true}}}, {}]}
        response:
          json:
            timed_out: false
            _shards: {failed: 0}
            hits:
              total: {value: 6000}
              hits:
                - _id: q3Vx7ZMBk2sT0fR9aL1c
                  _source: &login {host: {name: db-1}, user.name: alice, source: {ip: 192.0.2.66}}
                  fields: &success {"@timestamp": ["2026-01-01T00:00:00.000Z"], event.outcome: [success]}
                - {_id: p8Vx7ZMBk2sT0fR9ZK0b, _source: *login, fields: *success}
    output:
      events: [{class_uid: 3002, time: 1767225600000, status_id: 1, user: {name: alice}, device: {hostname: db-1}, finding_info: null}]
      truncated: true
  an alert is read as a hook reads it, and one that cannot be read is counted:
    action: events.search
    with: &alerts {class: detection_finding, class_uid: 2004, since_ms: 1767139200000, until_ms: 1767225600000, limit: 1000, filter: []}
    exchanges:
      - request: {method: POST, path: /.alerts-security.alerts-%2A/_search}
        response:
          json:
            timed_out: false
            _shards: {failed: 0}
            hits:
              total: {value: 2}
              hits:
                - {_id: r1Vx7ZMBk2sT0fR9bM2d, _source: {kibana: none}, fields: *success}
                - _id: &id 9f2c41d07be35a86c1d4f09e2b7a6c5d8e3f1a0b4c7d9e6f2a5b8c1d3e0f7a4b
                  _source: {kibana.alert.severity: high, host: {name: [web-1, web-2]}, user: {name: alice}}
                  fields: {"@timestamp": ["2026-01-01T00:00:00Z"], rule.name: [Miner]}
    output:
      events: [{severity_id: 4, finding_info: {uid: *id, title: Miner}, device: null, user: {name: alice}, all_values: {user.name: null}}]
      truncated: false
  a failed shard is not an empty result:
    action: events.search
    with: *alerts
    exchanges: [{request: {method: POST}, response: {json: {timed_out: false, _shards: {failed: 1}, hits: {hits: []}}}}]
    error: unavailable
  only logins can be searched:
    action: preflight
    exchanges: [{request: {method: POST}, response: {json: {hits: {total: {value: 10000}}}}}, {request: {method: POST}, response: {status: 404}}]
  a field that is not mapped is not an empty result:
    action: events.search
    with: {class: authentication, class_uid: 3002, since_ms: 1767139200000, until_ms: 1767225600000, limit: 1, filter: [{field: src_endpoint.port, values: [22]}]}
    error: unsupported
