# url = "https://wazuh-indexer.corp.example:9200", with `user` and `password_file`.
# A playbook's `where` sees only the fields that the step `events` maps.
integration: wazuh
summary: Searches logins and alerts in the indexer of Wazuh 4
tried_against: OpenSearch 2.19 with model-written alerts, once, outside the tests; no Wazuh. The examples are model-written after Wazuh's indexer API and rules.
settings:
  index: {about: the indices with alerts, default: wazuh-alerts-*}
error_message: ${coalesce(response.json.error.root_cause[0].reason, response.json.error.reason)}

preflight:
  steps:
    alerts: {method: GET, path: "/${settings.index}/_count", query: {allow_no_indices: false}}
  output: {detail: "`${settings.index}` has ${steps.alerts.count} alerts"}

actions:
  events.search:
    steps:
      kind:
        when: '!(with.class in ["authentication", "detection_finding"])'
        fail: {code: unsupported, message: "only authentication and detection_finding are mapped, not ${with.class}"}
      unmapped:  # A comparison with a field that no event gets would pass for "none found".
        result: >-
          ${with.filter.map(f, f.field).filter(name, !(name in ["class_uid", "time", "activity_id", "status_id", "severity_id",
            "user.name", "src_endpoint.ip", "device.hostname", "finding_info.title", "finding_info.uid", "metadata.uid"]))}
      comparable:
        when: size(steps.unmapped) > 0
        fail: {code: unsupported, message: "events have no `${steps.unmapped[0]}`; compare another field, or extend the integration"}
      is_login: {result: '${with.class == "authentication"}'}
      # An event raises only its most specific rule. Those for the most alarming logins lack `authentication_success`.
      success:
        result: {groups: [authentication_success, login_time, login_day], rules: ["40101", "40112"], windows_event: "4624"}
      logins:
        result:
          - terms:
              rule.groups: >-
                ${steps.success.groups + (with.filter.exists(f, f.field == "status_id" && f.values == [1]) ? []
                : ["authentication_failed", "authentication_failures", "win_authentication_failed", "invalid_login", "login_denied"])}
          - terms: {rule.id: "${steps.success.rules}"}
          - term: {data.win.system.eventID: "${steps.success.windows_event}"}
      fields:
        result:
          src_endpoint.ip: [data.srcip, data.win.eventdata.ipAddress]
          user.name: [data.dstuser, data.srcuser, data.win.eventdata.targetUserName]
      conditions:
        result:
          - range: {timestamp: {gte: "${with.since_ms}", lte: "${with.until_ms}", format: epoch_millis}}
          - '${steps.is_login ? [{"bool": {"should": steps.logins}}] : []}'
          # Addresses are stored as text. Windows maps IPv4 into IPv6, and IPv6 has too many spellings to ask for.
          - >-
            ${with.filter.filter(f, f.field in steps.fields && f.values.all(v, !string(v).contains(":")))
              .map(f, {"bool": {"should": steps.fields[f.field].map(name,
                {"terms": {name: f.values + (f.field == "user.name" ? [] : f.values.map(v, "::ffff:" + string(v)))}})}})}
      search:
        method: POST
        path: /${settings.index}/_search
        query: {allow_no_indices: false, allow_partial_search_results: false}
        json:
          size: ${[with.limit, 5000].min()}
          sort: [{timestamp: desc}]
          query: {bool: {filter: "${steps.conditions.flatten()}"}}
          _source: >-
            ${["id", "timestamp", "agent.name", "rule.id", "rule.level", "rule.groups", "rule.description", "data.win.system.eventID"]
            + steps.fields["src_endpoint.ip"] + steps.fields["user.name"]}
        errors:
          - {when: response.json.timed_out || response.json._shards.failed > 0, code: unavailable, message: only a part of the indices was searched}
        result: {total: "${response.json.hits.total.value}", alerts: "${response.json.hits.hits.map(h, h._source)}"}
      events:
        foreach: {in: steps.search.alerts, as: a}
        result:
          class_uid: ${with.class_uid}
          time: ${unixMillis(a.timestamp)}
          activity_id: 1
          status_id: >-
            ${!steps.is_login ? 0 : a.rule.groups.exists(group, group in steps.success.groups) || coalesce(a.rule.id) in steps.success.rules
            || coalesce(a.data.win.system.eventID) == steps.success.windows_event ? 1 : 2}
          severity_id: ${size([0, 4, 7, 10, 12].filter(level, a.rule.level >= level))}
          user: {name: "${coalesce(a.data.dstuser, a.data.srcuser, a.data.win.eventdata.targetUserName)}"}
          src_endpoint: {ip: '${canonical("ip", coalesce(a.data.srcip, a.data.win.eventdata.ipAddress))}'}
          device: {hostname: '${canonical("host", coalesce(a.agent.name))}'}
          finding_info: '${steps.is_login ? null : {"uid": a.id, "title": a.rule.description.truncate(1000), "types": a.rule.groups}}'
          metadata: {uid: "${a.id}"}
    output: {events: "${steps.events}", truncated: "${steps.search.total > size(steps.events)}"}

examples:
  logins from one address:
    action: events.search
    with: {class: authentication, class_uid: 3002, since_ms: 1, until_ms: 2, limit: 10, filter: [{field: src_endpoint.ip, values: [192.0.2.66]}]}
    exchanges:
      - request:
          method: POST
          path: /wazuh-alerts-%2A/_search
          json: {query: {bool: {filter: [{}, {}, {bool: {should: [{terms: {data.srcip: [192.0.2.66, "::ffff:192.0.2.66"]}}, {}]}}]}}}
        response: &one
          json:
            timed_out: false
            _shards: {failed: 0}
            hits:
              total: {value: 1}
              hits:
                - _source:
                    id: "1767225600.1"
                    timestamp: "2026-01-01T01:00:00.000+0100"
                    rule: {level: 5, groups: [sshd, authentication_failed], description: Login failed}
                    data: {srcip: 192.0.2.66, dstuser: alice}
    output: {events: [{time: 1767225600000, status_id: 2, user: {name: alice}, src_endpoint: {ip: 192.0.2.66}}], truncated: false}
  an alert:
    action: events.search
    with: &alerts {class: detection_finding, class_uid: 2004, since_ms: 1, until_ms: 2, limit: 10, filter: []}
    exchanges: [{request: {method: POST}, response: *one}]
    output: {events: [{severity_id: 2, finding_info: {title: Login failed}}]}
  a timeout is not an empty result:
    action: events.search
    with: *alerts
    exchanges: [{request: {method: POST}, response: {json: {timed_out: true, hits: {hits: []}}}}]
    error: unavailable
  the indices exist: {action: preflight, exchanges: [{request: {method: GET}, response: {json: {count: 5}}}]}
  a field that is not mapped is not an empty result:
    action: events.search
    with: {class: authentication, class_uid: 3002, since_ms: 1, until_ms: 2, limit: 1, filter: [{field: src_endpoint.port, values: [22]}]}
    error: unsupported
  a login after a brute force, by RDP or by a system user is a success:
    action: events.search
    with: {class: authentication, class_uid: 3002, since_ms: 1, until_ms: 2, limit: 10, filter: [{field: status_id, values: [1]}]}
    exchanges:
      - request:
          method: POST
          json: {query: {bool: {filter: [{}, {bool: {should: [{}, {terms: {rule.id: ["40101", "40112"]}}, {term: {data.win.system.eventID: "4624"}}]}}]}}}
        response:
          json:
            timed_out: false
            _shards: {failed: 0}
            hits:
              total: {value: 3}
              hits:
                - _source: {id: a, timestamp: &at "2026-01-01T00:00:00Z", rule: {id: "40112", level: 12, groups: [attacks]}}
                - _source: {id: b, timestamp: *at, rule: {level: 3, groups: [win_evt_channel]}, data: {win: {system: {eventID: "4624"}}}}
                - _source: {id: c, timestamp: *at, rule: {id: "40101", level: 12, groups: [invalid_login]}}
    output: {events: [{status_id: 1}, {status_id: 1}, {status_id: 1}]}
