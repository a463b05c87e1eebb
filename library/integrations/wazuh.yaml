# The mapping `wazuh` reads the alerts, as it reads those that a hook gets.
integration: wazuh
summary: Searches logins and alerts in the indexer of Wazuh 4
tried_against: No real server. The examples are model-written after Wazuh's indexer API and rules.
connection:
  url: {about: "the indexer, as https://HOST:9200"}
  user: {about: the account}
  password_file: {about: its password}
settings:
  index: {about: the indices with alerts, default: wazuh-alerts-*}
error_message: ${coalesce(response.json.error.root_cause[0].reason, response.json.error.reason)}

preflight:
  steps:
    alerts: {method: POST, path: "/${settings.index}/_search", query: {allow_no_indices: false}, json: {size: 0, track_total_hits: true}}
  output: {detail: "`${settings.index}` has ${steps.alerts.hits.total.value} alerts"}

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
      fields:  # Wherever the mapping may find a value.
        result:
          src_endpoint.ip: [data.srcip, data.flow.src_ip, data.src_ip, data.win.eventdata.ipAddress, data.win.eventdata.sourceIp, data.aws.sourceIPAddress,
                            data.office365.ClientIP, data.github.actor_ip, data.gcp.protoPayload.requestMetadata.callerIp, data.dest_ip, data.ms-graph.evidence.ipAddress]
          user.name: [data.dstuser, data.srcuser, data.win.eventdata.targetUserName, data.win.eventdata.user, data.win.eventdata.subjectUserName,
                      data.audit.acct, syscheck.audit.login_user.name, data.aws.userIdentity.userName, data.office365.UserId, data.github.actor,
                      data.gcp.protoPayload.authenticationInfo.principalEmail, data.osquery.columns.username, data.smb.ntlmssp.user, data.krb5.cname,
                      data.output_fields.user.name, data.ms-graph.evidence.userAccount.userPrincipalName, data.ms-graph.evidence.userAccount.accountName]
      wanted: {result: "${[with.limit, 5000].min()}"}  # One more is read, to see whether there are more.
      conditions:
        result:
          - range: {timestamp: {gte: "${with.since_ms}", lte: "${with.until_ms}", format: epoch_millis}}
          - '${steps.is_login ? [{"bool": {"should": steps.logins}}] : []}'
          # Addresses are stored as text. Windows maps IPv4 into IPv6, and IPv6 has too many spellings to ask for.
          # Wazuh doubles the backslashes in names of Windows.
          - >-
            ${with.filter.filter(f, f.field in steps.fields && f.values.all(v, !string(v).contains(":") && !string(v).contains("\\")))
              .map(f, {"bool": {"should": steps.fields[f.field].map(name,
                {"terms": {name: f.values + (f.field == "user.name" ? [] : f.values.map(v, "::ffff:" + string(v)))}})}})}
          # Names are stored in any case.
          - >-
            ${with.filter.filter(f, f.field == "device.hostname")
              .map(f, {"bool": {"should": f.values.map(v, {"term": {"agent.name": {"value": v, "case_insensitive": true}}})}})}
      search:
        method: POST
        path: /${settings.index}/_search
        query: {allow_no_indices: false, allow_partial_search_results: false, preference: "${call.key}"}  # All pages come from the same copies.
        json:
          size: ${[steps.wanted + 1, 200].min()}
          sort: [{timestamp: desc}]
          query: {bool: {filter: "${steps.conditions.flatten()}"}}
          _source: {excludes: [previous_output, previous_log, syscheck.diff]}
        errors:
          - {when: response.json.timed_out || response.json._shards.failed > 0, code: unavailable, message: only a part of the indices was searched}
        pages:
          while: pages.count * 200 <= steps.wanted && size(response.json.hits.hits) > 0 && response.json.hits.total.value > pages.count * 200
          json: {from: "${pages.count * 200}", size: "${[steps.wanted + 1 - pages.count * 200, 200].min()}"}
        # If one user becomes another, `user` is the second.
        records: {in: "response.json.hits.hits.map(h, h._source)", as: alert, mapping: wazuh}
        result: >-
          ${(steps.is_login ? {"class_uid": with.class_uid, "time": event.time, "device": coalesce(event.device), "severity_id": event.severity_id,
              "activity_id": 1,
              "status_id": coalesce(alert.rule.groups, []).exists(group, group in steps.success.groups) || coalesce(alert.rule.id) in steps.success.rules
                || coalesce(alert.data.win.system.eventID) == steps.success.windows_event ? 1 : 2}
            : event.merge({"unmapped": null, "status_id": coalesce(event.status_id, 0)}))
          .merge({"metadata": event.metadata.merge({"uid": coalesce(alert.id)}),
            "user": coalesce(coalesce(event.evidences, []).filter(e, has(e.user))[has(alert.data.srcuser) && has(alert.data.dstuser) ? 1 : 0].user),
            "all_values": size(coalesce(event.evidences, [])) < 2 ? null : {
              "user.name": "user.name" in steps.compared ? event.evidences.map(e, coalesce(e.user.name)) : null,
              "src_endpoint.ip": event.evidences.map(e, coalesce(e.src_endpoint.ip)),
              "dst_endpoint.ip": event.evidences.map(e, coalesce(e.dst_endpoint.ip))},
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
  logins from one address:
    action: events.search
    with: {class: authentication, class_uid: 3002, since_ms: 1767139200000, until_ms: 1767225600000, limit: 1000, filter: [{field: src_endpoint.ip, values: [192.0.2.66]}]}
    exchanges:
      - request:
          method: POST
          path: /wazuh-alerts-%2A/_search
          json: {query: {bool: {filter: [{}, {}, {bool: {should: [{terms: {data.srcip: [192.0.2.66, "::ffff:192.0.2.66"]}}, {}, {}, {}, {}, {}, {}, {}, {}, {}, {}]}}]}}}
        response: &one
          json:
            timed_out: false
            _shards: {failed: 0}
            hits:
              total: {value: 1}
              hits:
                - _source:
                    id: "1767225600.48213977"
                    timestamp: "2026-01-01T01:00:00.000+0100"
                    rule: {level: 5, groups: [sshd, authentication_failed], description: Login failed}
                    data: {srcip: 192.0.2.66, dstuser: alice}
    output: {events: [{time: 1767225600000, status_id: 2, user: {name: alice}, src_endpoint: {ip: 192.0.2.66}}], truncated: false}
  an alert:
    action: events.search
    with: &alerts {class: detection_finding, class_uid: 2004, since_ms: 1767139200000, until_ms: 1767225600000, limit: 1000, filter: []}
    exchanges: [{request: {method: POST}, response: *one}]
    output: {events: [{severity_id: 2, finding_info: {title: Login failed}}]}
  the host is passed on, and a relayed alert is not about the manager:
    action: events.search
    with: {class: detection_finding, class_uid: 2004, since_ms: 1767139200000, until_ms: 1767225600000, limit: 1000, filter: [{field: device.hostname, values: [manager]}]}
    exchanges:
      - request: {method: POST, json: {query: {bool: {filter: [{}, {bool: {should: [{term: {agent.name: {value: manager}}}]}}]}}}}
        response:
          json:
            timed_out: false
            _shards: {failed: 0}
            hits: {total: {value: 1}, hits: [{_source: {rule: {level: 10}, agent: {id: "000", name: manager}, location: 192.0.2.1}}]}
    output: {events: [{severity_id: 4, device: null}]}
  a timeout is not an empty result:
    action: events.search
    with: *alerts
    exchanges: [{request: {method: POST}, response: {json: {timed_out: true, hits: {hits: []}}}}]
    error: unavailable
  the indices exist: {action: preflight, exchanges: [{request: {method: POST}, response: {json: {hits: {total: {value: 2500000}}}}}]}
  a field that is not mapped is not an empty result:
    action: events.search
    with: {class: authentication, class_uid: 3002, since_ms: 1767139200000, until_ms: 1767225600000, limit: 1, filter: [{field: src_endpoint.port, values: [22]}]}
    error: unsupported
  a login after a brute force, by RDP or by a system user is a success:
    action: events.search
    with: {class: authentication, class_uid: 3002, since_ms: 1767139200000, until_ms: 1767225600000, limit: 1000, filter: [{field: status_id, values: [1]}]}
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
                - _source: {id: "1767225600.48200155", timestamp: &at "2026-01-01T00:00:00Z", rule: {id: "40112", level: 12, groups: [attacks]}}
                - _source: {id: "1767225600.48210155", timestamp: *at, rule: {level: 3, groups: [win_evt_channel]}, data: {win: {system: {eventID: "4624"}}}}
                - _source: {id: "1767225600.48220155", timestamp: *at, rule: {id: "40101", level: 12, groups: [invalid_login]}}
    output: {events: [{status_id: 1}, {status_id: 1}, {status_id: 1}]}
