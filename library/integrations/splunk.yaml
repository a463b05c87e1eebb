# Fields follow the Common Information Model. A playbook's `where` sees only the fields that the step `events` maps.
integration: splunk
summary: Searches logins and alerts in Splunk
tried_against: No real server. The examples are model-written after Splunk's "Creating searches using the REST API".
connection:
  url: {about: "the server, as https://HOST:8089"}
  token_file: {about: its token}
settings:
  searches:
    about: the search terms for each class of OCSF
    default: {authentication: index=* tag=authentication, detection_finding: index=* tag=attack}
error_message: ${response.json.messages[0].text}

preflight:
  steps:
    me: {method: GET, path: /services/authentication/current-context, query: {output_mode: json}}
    search:
      method: POST
      path: /services/search/jobs
      form:
        search: search (${coalesce(settings.searches.authentication, settings.searches.detection_finding, "index=*")}) | head 1 | table _time
        exec_mode: oneshot
        earliest_time: -15m
        output_mode: json
      result: ${response.json.results}
  output: {detail: 'signed in as ${steps.me.entry[0].content.username}; a search found ${size(steps.search) > 0 ? "events" : "no event"} of the last 15 minutes'}

actions:
  events.search:
    steps:
      kind:
        when: "!(with.class in settings.searches)"
        fail: {code: unsupported, message: "`settings.searches` has no `${with.class}`"}
      unmapped:  # A comparison with a field that no event gets would pass for "none found".
        result: >-
          ${with.filter.map(f, f.field).filter(name, !(name in ["class_uid", "time", "activity_id", "status_id", "severity_id",
            "user.name", "src_endpoint.ip", "device.hostname", "finding_info.title"]))}
      comparable:
        when: size(steps.unmapped) > 0
        fail: {code: unsupported, message: "events have no `${steps.unmapped[0]}`; compare another field, or extend the integration"}
      cim:
        result:
          fields: {src_endpoint.ip: [src_ip, src], user.name: [user], device.hostname: [dest]}
          severities: {low: 2, medium: 3, high: 4, critical: 5}
          actions: {success: 1, failure: 2}
      terms:  # Only plain values reach SPL. The coordinator applies the other conditions.
        result: >-
          ${with.filter.filter(f, f.field in steps.cim.fields && size(f.values) > 0 && f.values.all(v, string(v).matches("^[\\w.@-]+$")))
            .map(f, "(" + f.values.map(v, steps.cim.fields[f.field].map(name, name + "=" + toJson(v))).flatten().join(" OR ") + ")")
          + with.filter.filter(f, f.field == "status_id" && f.values in [[1], [2]])
            .map(f, f.values == [1] ? "action=success" : "action=failure")}
      job:
        method: POST
        path: /services/search/jobs
        form:
          search: >-
            search (${settings.searches[with.class]}) ${steps.terms.join(" ")} | head ${with.limit + 1}
            | eval ms=floor(_time*1000) | table ms action user src src_ip dest signature severity
          earliest_time: ${with.since_ms / 1000}
          latest_time: ${with.until_ms / 1000 + 1}
          auto_cancel: 60
          output_mode: json
        result: ${response.json.sid}
      state:
        method: GET
        path: /services/search/jobs/${steps.job}
        query: {output_mode: json}
        answer: text  # A job that has not begun answers 204 without a body.
        poll: {until: "response.status != 204 && (response.json.entry[0].content.isDone || response.json.entry[0].content.isFailed)", every: 500ms}
        result: ${response.json.entry[0].content}
      check:  # A missing indexer is only a warning.
        when: steps.state.isFailed || steps.state.isFinalized || toJson(steps.state.messages).matches("(?i)\"(warn|error|fatal)\"")
        fail: {code: unavailable, message: "the search failed or may be incomplete: ${steps.state.messages}"}
      rows:
        method: GET
        path: /services/search/v2/jobs/${steps.job}/results
        query: {output_mode: json, count: 0}
        result: ${response.json.results}
      events:  # A field with several values is a list.
        foreach: {in: steps.rows.take(with.limit), as: row}
        result:
          class_uid: ${with.class_uid}
          time: ${int(double(row.ms))}
          activity_id: 1
          status_id: ${coalesce(steps.cim.actions[coalesce(row.action[0], row.action, "").lowerAscii()], 0)}
          severity_id: ${[coalesce(row.severity, "")].flatten().map(word, coalesce(steps.cim.severities[word.lowerAscii()], 1)).max()}
          user: {name: "${coalesce(row.user[0], row.user)}"}
          src_endpoint: {ip: '${canonical("ip", coalesce(row.src_ip[0], row.src_ip, row.src[0], row.src))}'}
          device: {hostname: '${canonical("host", coalesce(row.dest[0], row.dest))}'}
          finding_info: '${with.class == "detection_finding" ? {"title": coalesce(row.signature[0], row.signature)} : null}'
          all_values: >-
            ${!toJson(row).contains("[") && !(has(row.src) && has(row.src_ip) && row.src != row.src_ip) ? {"user.name": []} : {
              "user.name": [coalesce(row.user)].flatten(), "finding_info.title": [coalesce(row.signature)].flatten(),
              "src_endpoint.ip": [coalesce(row.src_ip), coalesce(row.src)].flatten().map(ip, canonical("ip", ip)),
              "device.hostname": [coalesce(row.dest)].flatten().map(name, canonical("host", name)),
              "status_id": [coalesce(row.action, [])].flatten().map(word, coalesce(steps.cim.actions[word.lowerAscii()]))}}
    output: {events: "${steps.events}", truncated: "${steps.state.resultCount > size(steps.events)}"}

examples:
  a user name cannot add a command:
    action: events.search
    with: &search
      {class: authentication, class_uid: 3002, since_ms: 1767139200000, until_ms: 1767225600000, limit: 1000,
       filter: [{field: src_endpoint.ip, values: [192.0.2.66]}, {field: user.name, values: ['x" | delete']}, {field: status_id, values: [2]},
                {field: device.hostname, values: [db-1]}]}
    exchanges:
      - &job
        request:
          method: POST
          path: /services/search/jobs
          form:
            search: >-
              search (index=* tag=authentication) (src_ip="192.0.2.66" OR src="192.0.2.66") (dest="db-1") action=failure | head 1001
              | eval ms=floor(_time*1000) | table ms action user src src_ip dest signature severity
        response: {status: 201, json: {sid: "1767225600.48213"}}
      - {request: {method: GET, path: /services/search/jobs/1767225600.48213}, response: {status: 204}}
      - request: {method: GET}
        response: {json: {entry: [{content: {isDone: true, isFailed: false, isFinalized: false, messages: [], resultCount: 1}}]}}
      - request: {method: GET, path: /services/search/v2/jobs/1767225600.48213/results}
        response: {json: {results: [{ms: "1767225599500", action: failure, user: [alice, root], src: 192.0.2.66}]}}
    output: {events: [{time: 1767225599500, status_id: 2, user: {name: alice}, src_endpoint: {ip: 192.0.2.66}, all_values: {user.name: [alice, root]}}], truncated: false}
  a missing indexer is not an empty result:
    action: events.search
    with: *search
    exchanges:
      - *job
      - request: {method: GET}
        response: {json: {entry: [{content: {isDone: true, isFailed: false, isFinalized: false, messages: [{type: WARN, text: peer down}]}}]}}
    error: {code: unavailable, message: peer down}
  the token may search:
    action: preflight
    exchanges:
      - {request: {method: GET}, response: {json: {entry: [{content: {username: cordon}}]}}}
      - {request: {method: POST, form: {exec_mode: oneshot}}, response: {json: {results: []}}}
  a field that is not mapped is not an empty result:
    action: events.search
    with: {class: authentication, class_uid: 3002, since_ms: 1767139200000, until_ms: 1767225600000, limit: 1, filter: [{field: src_endpoint.port, values: [22]}]}
    error: unsupported
