# url = "https://corp.service-now.com", with `user` and `password_file`, or `oauth`.
# ServiceNow ignores a condition that it cannot apply, so each search is compared again.
integration: servicenow
summary: Incidents as records of ServiceNow
tried_against: No real server. The examples are model-written after ServiceNow's page "Table API".
connection:
  url: {about: "your instance, as https://INSTANCE.service-now.com"}
  user: {about: the account}
  password_file: {about: its password}
settings:
  table: {about: the table of the records, default: incident}
  fields: {about: "more fields of a new record, such as `assignment_group`", default: {}}
  closed: {about: the fields that resolve a record, default: {state: "6", close_code: Solution provided}}
  reopened: {about: the fields that open a record again, default: {state: "2"}}
  states:
    about: what it means when somebody moves a record to each state
    default: {"2": acknowledged, "6": closed, "7": closed, "8": closed}
  verdicts:
    about: the verdict for each `close_code`, in lower case; any other is `inconclusive`
    default: {true positive: true_positive, false positive: false_positive, benign: benign, duplicate: duplicate}
error_message: ${[response.json.error.message, coalesce(response.json.error.detail, "")].join(" ")}

preflight:
  steps:
    records:
      method: GET
      path: &table /api/now/table/${settings.table}
      query: {sysparm_limit: 1, sysparm_fields: number}
      result: ${response.json.result}
  output: {detail: "the table `${settings.table}` can be read; the right to write cannot be tried without a record"}

actions:
  incident.open:
    steps:
      found:
        method: GET
        path: *table
        query: {correlation_id: "${with.dedupe_key}", sysparm_limit: 1, sysparm_fields: "sys_id,number,correlation_id"}
        result: ${response.json.result.filter(r, r.correlation_id == with.dedupe_key)}
      fields:
        result:
          correlation_id: ${with.dedupe_key}
          correlation_display: Cordon
          # Every text has a prefix, because a value that begins with `javascript:` is evaluated.
          short_description: "${with.incident}: ${with.title.truncate(140)}"
          description: |-
            Category: ${with.category}
            ${coalesce(with.description, "")}
            ${coalesce(with.observables, []).map(o, o.type + ": " + o.value).join("\n")}
          impact: '${with.severity in ["critical", "fatal"] ? "1" : with.severity in ["high", "medium"] ? "2" : "3"}'
          urgency: '${with.severity in ["high", "critical", "fatal"] ? "1" : with.severity == "medium" ? "2" : "3"}'
      create:
        when: size(steps.found) == 0
        method: POST
        path: *table
        json: ${settings.fields.merge(steps.fields)}
        result: ${response.json.result}
      record: {result: "${coalesce(steps.create, steps.found[0])}"}
    output: {id: "${steps.record.number}", url: "${call.origin}/${settings.table}.do?sys_id=${steps.record.sys_id}"}

  incident.update:
    steps:
      found: &record
        method: GET
        path: *table
        query: {number: "${with.incident}", sysparm_limit: 1, sysparm_fields: "sys_id,number,work_notes", sysparm_display_value: true}
        result: ${response.json.result.filter(r, r.number == with.incident)}
      check: {when: size(steps.found) == 0, fail: {code: not_found, message: "there is no record ${with.incident}"}}
      mark: {result: "cordon-${sha256(call.key + with.note).truncate(12)}"}  # A repeated call finds its note.
      note: {result: '${steps.mark}: ${with.note.replace("[", "[ ")}'}  # `[code]` would begin HTML.
      write:
        method: PATCH
        path: /api/now/table/${settings.table}/${steps.found[0].sys_id}
        json: >-
          ${(coalesce(steps.found[0].work_notes, "").contains(steps.mark) ? {} : {"work_notes": steps.note})
            .merge(with.status == "closed" ? settings.closed.merge({"close_notes": steps.note}) : coalesce(with.reopens, false) ? settings.reopened : {})}
        result: ${response.json.result}
      verify:  # A field that the account may not write is dropped without an error.
        when: with.status == "closed" && steps.write.state != string(settings.closed.state)
        fail: {code: denied, message: "the record stays in the state ${steps.write.state}; check the account's roles"}
      reread: *record  # Notes are a journal, which only the display value shows.
      verify_note:
        when: '!steps.reread.exists(r, coalesce(r.work_notes, "").contains(steps.mark))'
        fail: {code: denied, message: "${with.incident} does not show the note; the account must write and read `work_notes`"}

  # A record's own fields, such as `resolved_by`, hold whatever somebody has written. Only the journal and the audit name authors.
  incident.changes:
    steps:
      found:
        method: GET
        path: *table
        query: {number: "${with.id}", sysparm_limit: 1, sysparm_fields: "sys_id,number,state,close_code,sys_created_by"}
        result: ${response.json.result.filter(r, r.number == with.id)}
      check: {when: size(steps.found) == 0, fail: {code: not_found, message: "there is no record ${with.id}"}}
      record: {result: "${steps.found[0]}"}
      comments:
        method: GET
        path: /api/now/table/sys_journal_field
        query: {sysparm_query: "element_id=${steps.record.sys_id}^ORDERBYDESCsys_created_on", sysparm_limit: 100}
        result: >-
          ${response.json.result.filter(j, j.element_id == steps.record.sys_id && j.element in ["comments", "work_notes"]
            && !(j.sys_created_by == steps.record.sys_created_by && j.value.matches("cordon-[0-9a-f]{12}: ")))
            .map(j, {"id": j.sys_id, "kind": "commented", "user": j.sys_created_by, "text": j.value, "at": j.sys_created_on})}
      moves:
        when: steps.record.state in settings.states
        method: GET
        path: /api/now/table/sys_audit
        query: {sysparm_query: "documentkey=${steps.record.sys_id}^fieldname=state^ORDERBYDESCsys_created_on", sysparm_limit: 1}
        result: ${response.json.result.filter(a, a.documentkey == steps.record.sys_id && a.fieldname == "state" && a.newvalue == steps.record.state)}
      unread:  # Rows that the account may not read are left out without an error.
        when: steps.moves == [] && settings.states[steps.record.state] == "closed"
        fail: {code: denied, message: "${with.id} is closed, and `sys_audit` does not show by whom; let the account read that table"}
    output:
      changes: >-
        ${steps.comments + coalesce(steps.moves, []).filter(a, a.user != steps.record.sys_created_by)
          .map(a, {"id": a.sys_id, "kind": settings.states[steps.record.state], "user": a.user,
            "verdict": coalesce(settings.verdicts[coalesce(steps.record.close_code, "").lowerAscii()], "inconclusive")})}

examples:
  a note and a resolution come back, and Cordon's own note does not:
    action: incident.changes
    with: {id: INC0010007}
    exchanges:
      - &resolved
        request: {method: GET, path: /api/now/table/incident}
        response: {json: {result: [{sys_id: ee8b, number: INC0010007, state: "6", close_code: Duplicate, sys_created_by: cordon}]}}
      - &journal
        request: {method: GET, path: /api/now/table/sys_journal_field}
        response:
          json:
            result:
              - {sys_id: j2, element_id: ee8b, element: comments, value: "Re cordon-543f03577d70: known", sys_created_on: "2026-01-01 00:00:00", sys_created_by: ann}
              - {sys_id: j1, element_id: ee8b, element: work_notes, value: "cordon-543f03577d70: Restored", sys_created_by: cordon}
      - request: {method: GET, path: /api/now/table/sys_audit}
        response: {json: {result: [{sys_id: a1, documentkey: ee8b, fieldname: state, newvalue: "6", user: ann}]}}
    output: {changes: [{id: j2, kind: commented, user: ann}, {id: a1, kind: closed, user: ann, verdict: duplicate}]}
  an audit that cannot be read is no open record:
    action: incident.changes
    with: {id: INC0010007}
    exchanges: [*resolved, *journal, {request: {method: GET}, response: {json: {result: []}}}]
    error: {code: denied, message: sys_audit}
  an ignored condition does not pass for the record:
    action: incident.open
    with: &incident {incident: INC-1, dedupe_key: cordon-8b6ae1c7-INC-1, title: Ransomware, category: malware, severity: critical}
    exchanges:
      - request: {method: GET, path: /api/now/table/incident, query: {correlation_id: cordon-8b6ae1c7-INC-1}}
        response: {json: {result: [{sys_id: eec18eac8d758b1eba52d3c10d39adca, number: INC0010001, correlation_id: ""}]}}
      - request: {method: POST, json: {correlation_id: cordon-8b6ae1c7-INC-1, short_description: "INC-1: Ransomware", impact: "1", urgency: "1"}}
        response: {status: 201, json: {result: {sys_id: ee8bc163c82eee18733288c7d4ac636a, number: INC0010007}}}
    output: {id: INC0010007, url: "https://api.example/incident.do?sys_id=ee8bc163c82eee18733288c7d4ac636a"}
  a repeat finds the record:
    action: incident.open
    with: *incident
    exchanges: [&found {request: {method: GET}, response: {json: {result: [{sys_id: ee8bc163c82eee18733288c7d4ac636a, number: INC0010007, correlation_id: cordon-8b6ae1c7-INC-1}]}}}]
    output: {id: INC0010007}
  a record is resolved:
    action: incident.update
    with: &closing {incident: INC0010007, note: Restored, status: closed}
    exchanges:
      - *found
      - {request: {method: PATCH, path: /api/now/table/incident/ee8bc163c82eee18733288c7d4ac636a, json: {state: "6"}}, response: {json: {result: {state: "6"}}}}
      - {request: {method: GET}, response: {json: {result: [{number: INC0010007, work_notes: "Cordon (Work notes)\ncordon-543f03577d70: Restored"}]}}}
  the note is silently dropped:
    action: incident.update
    with: {incident: INC0010007, note: Isolated, status: open}
    exchanges: [*found, {request: {method: PATCH}, response: {json: {result: {state: "2"}}}}, *found]
    error: {code: denied, message: work_notes}
  the state is silently kept:
    action: incident.update
    with: *closing
    exchanges: [*found, {request: {method: PATCH}, response: {json: {result: {state: "2"}}}}]
    error: denied
  the table can be read: {action: preflight, exchanges: [*found]}
