# url = "https://graph.microsoft.com", with `oauth` and the scope "https://graph.microsoft.com/.default".
# Application permissions: Mail.ReadWrite, User.Read.All.
integration: microsoft-365
summary: Searches the mailboxes of Exchange Online and moves messages, by Microsoft Graph
tried_against: No real server. The examples are model-written after Graph's pages on moving messages and on immutable ids.
headers: {Prefer: &immutable IdType="ImmutableId"}  # Other ids change when a message moves.
error_message: "${response.json.error.code}: ${response.json.error.message}"

preflight:
  steps:
    users: {method: GET, path: /v1.0/users, query: {$top: 1, $select: id}, result: "${response.json.value}"}
  output: {detail: users can be listed; no mailbox was opened}

actions:
  mail.search:
    steps:
      users:
        when: "!has(with.recipient)"
        method: GET
        path: /v1.0/users
        query: {$top: 999, $select: "userPrincipalName,mail,userType"}
        pages: {while: '"@odata.nextLink" in response.json', url: '${response.json["@odata.nextLink"]}'}
        result: ${response.json.value.filter(u, has(u.mail) && coalesce(u.userType) != "Guest").map(u, u.userPrincipalName)}
      filter:
        result: >-
          ${"receivedDateTime ge " + string(timestamp(call.now) - duration(with.within))
          + (has(with.sender) ? " and from/emailAddress/address eq '" + with.sender.replace("'", "''") + "'" : "")
          + (has(with.subject) ? " and subject eq '" + with.subject.replace("'", "''") + "'" : "")
          + (has(with.message_id) ? " and internetMessageId eq '<" + with.message_id.extract("^<?(.*?)>?$").replace("'", "''") + ">'" : "")}
      request:
        result:
          path: /messages?$top=200&$select=subject,from,parentFolderId,receivedDateTime,isRead&$filter=${urlEncode(steps.filter)}
          headers: {Prefer: *immutable}
      batches:
        foreach: {in: "coalesce(steps.users, [with.recipient]).chunks(20)", as: mailboxes}
        method: POST
        path: /v1.0/$batch
        json:
          requests: >-
            ${mailboxes.map(m, {"id": m, "method": "GET", "url": "/users/" + urlEncode(m) + steps.request.path,
              "headers": steps.request.headers})}
        errors:
          - {when: size(response.json.responses) != size(mailboxes), code: bad_answer, message: the batch is incomplete}
          - when: response.json.responses.exists(r, r.status == 429)
            code: rate_limited
            message: Graph throttles a mailbox
            retry_after: ${response.json.responses.map(r, int(coalesce(r.headers["Retry-After"], 1))).max()}s
        result:
          found: '${response.json.responses.filter(r, r.status == 200).map(r, r.body.value.map(m, m.merge({"mailbox": r.id}))).flatten()}'
          has_more: ${response.json.responses.exists(r, r.status == 200 && "@odata.nextLink" in r.body)}
          # A listed user without a mailbox in Exchange Online has no copy there.
          unsearched: >-
            ${response.json.responses
              .filter(r, r.status != 200 && (has(with.recipient) || coalesce(r.body.error.code) != "MailboxNotEnabledForRESTAPI"))
              .map(r, {"mailbox": r.id, "code": r.status == 403 ? "denied" : r.status == 404 ? "not_found" : "refused"})}
      found: {result: "${steps.batches.map(b, b.found).flatten()}"}
      messages:
        foreach: {in: "steps.found.take(coalesce(with.limit, 1000))", as: m}
        result:
          id: ${m.id}
          mailbox: ${m.mailbox}
          folder: ${m.parentFolderId}
          subject: ${coalesce(m.subject)}
          sender: ${canonical("email", coalesce(m.from.emailAddress.address))}
          received_at_ms: ${unixMillis(m.receivedDateTime)}
          read: ${m.isRead}
    output:
      messages: ${steps.messages}
      unsearched: ${steps.batches.map(b, b.unsearched).flatten().take(1000)}
      truncated: ${size(steps.found) > size(steps.messages) || steps.batches.exists(b, b.has_more || size(b.unsearched) > 0)}

  mail.purge:
    steps:
      moved:
        foreach: {in: with.messages, as: m}
        method: POST
        path: /v1.0/users/${m.mailbox}/messages/${m.id}/move
        json: {destinationId: recoverableitemsdeletions}
        accept: &one_message response.status in [403, 404]
        result: &state
          id: "${response.status < 300 ? response.json.id : m.id}"
          mailbox: ${m.mailbox}
          code: '${response.status == 403 ? "denied" : response.status == 404 ? "not_found" : null}'
    output: {purged: "${size(steps.moved.filter(m, !has(m.code)))}", failed: "${steps.moved.filter(m, has(m.code))}"}

  mail.restore:
    steps:
      moved:
        foreach: {in: with.messages, as: m}
        method: POST
        path: /v1.0/users/${m.mailbox}/messages/${m.id}/move
        json: {destinationId: '${coalesce(m.folder, "inbox")}'}
        accept: *one_message
        result: *state
    output: {restored: "${size(steps.moved.filter(m, !has(m.code)))}", failed: "${steps.moved.filter(m, has(m.code))}"}

examples:
  a mailbox that cannot be read is named:
    action: mail.search
    with: {subject: it's due, within: 1d}
    exchanges:
      - request: {method: GET, path: /v1.0/users}
        response:
          json:
            "@odata.nextLink": https://api.example/v1.0/users?$skiptoken=2
            value: [{userPrincipalName: a@corp.example, mail: a@corp.example}, {userPrincipalName: robot@corp.example, mail: null}]
      - request: {method: GET, query: {$skiptoken: 2}}
        response: {json: {value: [{userPrincipalName: b@corp.example, mail: b@corp.example}]}}
      - request:
          method: POST
          path: /v1.0/$batch
          json:
            requests:
              - url: "/users/a%40corp.example/messages?$top=200&$select=subject,from,parentFolderId,receivedDateTime,isRead\
                  &$filter=receivedDateTime%20ge%202025-12-31T00%3A00%3A00Z%20and%20subject%20eq%20%27it%27%27s%20due%27"
              - {id: b@corp.example, headers: {Prefer: *immutable}}
        response:
          json:
            responses:
              - {id: b@corp.example, status: 403, body: {error: {code: ErrorAccessDenied}}}
              - id: a@corp.example
                status: 200
                body: {value: [{id: AAk1, parentFolderId: F1, receivedDateTime: "2025-12-31T10:00:00Z", isRead: false}]}
    output:
      messages: [&message {id: AAk1, mailbox: a@corp.example, folder: F1}]
      unsearched: [{mailbox: b@corp.example, code: denied}]
      truncated: true
  throttling within a batch:
    action: mail.search
    with: {message_id: <1@evil.example>, recipient: a@corp.example, within: 1d}
    exchanges:
      - request: {method: POST}
        response: {json: {responses: [{id: a@corp.example, status: 429, headers: {Retry-After: "9"}}]}}
    error: {code: rate_limited, retry_after: 9s}
  a purge goes on after throttling:
    action: mail.purge
    with: {messages: [*message, {id: AAk2, mailbox: b@corp.example}]}
    exchanges:
      - request: {method: POST, path: /v1.0/users/a@corp.example/messages/AAk1/move, json: {destinationId: recoverableitemsdeletions}}
        response: {status: 201, json: {id: AAk1}}
      - {request: {method: POST}, response: {status: 429}}
      - {request: {method: POST}, response: {status: 404, json: {error: {code: ErrorItemNotFound}}}}
    output: {purged: 1, failed: [{id: AAk2, code: not_found}]}
  a message returns to its folder:
    action: mail.restore
    with: {messages: [*message]}
    exchanges: [{request: {method: POST, json: {destinationId: F1}}, response: {status: 201, json: {id: AAk1}}}]
    output: {restored: 1, failed: []}
  users can be listed: {action: preflight, exchanges: [{request: {method: GET}, response: {json: {value: []}}}]}
