# Application permissions: Mail.ReadWrite, User.Read.All.
# A batch has 20 requests, each with its own status. Those that a busy mailbox refuses are sent again, up to four times.
integration: microsoft-365
summary: Searches the mailboxes of Exchange Online and moves messages, by Microsoft Graph
tried_against: No real server. The examples are model-written after Graph's pages on moving messages and on immutable ids.
connection:
  url: {about: the address of the API, default: "https://graph.microsoft.com"}
  oauth.token_url: {about: "the token endpoint, as https://login.microsoftonline.com/TENANT/oauth2/v2.0/token"}
  oauth.client_id: {about: the id of the client}
  oauth.client_secret_file: {about: its secret}
  oauth.scope: {about: the scope, default: "https://graph.microsoft.com/.default"}
headers: {Prefer: &immutable IdType="ImmutableId"}  # Other ids change when a message moves.
error_message: "${response.json.error.code}: ${response.json.error.message}"

preflight:
  steps:
    users:
      method: GET
      path: /v1.0/users
      query: {$top: 999, $select: &names "userPrincipalName,mail,userType"}
      result: &members ${response.json.value.filter(u, has(u.mail) && coalesce(u.userType) != "Guest").map(u, u.userPrincipalName)}
    readable:
      when: size(steps.users) > 0
      method: POST
      path: /v1.0/$batch
      json: {requests: '${steps.users.take(20).map(m, {"id": m, "method": "GET", "url": "/users/" + urlEncode(m) + "/messages?$top=1&$select=id"})}'}
      result: ${response.json.responses.filter(r, r.status == 200).map(r, r.id)}
    none:
      when: size(coalesce(steps.readable, [])) == 0
      fail: {code: denied, message: none of the first mailboxes can be read; grant Mail.ReadWrite}
    write:  # There is no such message, so only a missing permission gives 403.
      method: PATCH
      path: /v1.0/users/${steps.readable[0]}/messages/AAkALgAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
      json: {}
      accept: response.status in [400, 404]
      errors:
        - {when: response.status == 403, code: denied, message: messages may not be moved; grant Mail.ReadWrite}
        - {when: response.status < 300, code: bad_answer, message: this is not Graph}
  output: {detail: "${size(steps.readable)} of the first ${size(steps.users.take(20))} mailboxes can be read, and a change was not forbidden"}

actions:
  mail.search:
    steps:
      recipient: {when: has(with.recipient), result: "'${with.recipient.replace(\"'\", \"''\")}'"}
      users:  # Graph names a mailbox by its owner's sign-in name, which need not be an address of it.
        method: GET
        path: /v1.0/users
        query:
          $top: 999
          $select: *names
          $filter: >-
            ${!has(with.recipient) ? null : "userPrincipalName eq " + steps.recipient + " or mail eq " + steps.recipient
            + " or proxyAddresses/any(a:a eq 'smtp:" + steps.recipient.substring(1) + ")"}
        pages: {while: '"@odata.nextLink" in response.json', url: '${response.json["@odata.nextLink"]}'}
        result: *members
      mailboxes: {result: "${size(steps.users) == 0 && has(with.recipient) ? [with.recipient] : steps.users.distinct()}"}
      filter:
        result: >-
          ${"receivedDateTime ge " + string(timestamp(call.now) - duration(with.within))
          + (has(with.sender) ? " and from/emailAddress/address eq '" + with.sender.replace("'", "''") + "'" : "")
          + (has(with.subject) ? " and subject eq '" + with.subject.replace("'", "''") + "'" : "")
          + (has(with.message_id) ? " and internetMessageId eq '<" + with.message_id.extract("^<?(.*?)>?$").replace("'", "''") + ">'" : "")}
      request:
        result:
          path: /messages?$top=200&$select=subject,from,parentFolderId,receivedDateTime,isRead&$filter=${urlEncode(steps.filter)}
          fields: {method: GET, headers: {Prefer: *immutable}}
      batches:
        foreach: {in: steps.mailboxes.chunks(20), as: mailboxes}
        method: POST
        path: /v1.0/$batch
        json:
          requests: '${mailboxes.map(m, steps.request.fields.merge({"id": m, "url": "/users/" + urlEncode(m) + steps.request.path}))}'
        pages:
          while: &busy pages.count < 5 && response.json.responses.exists(r, r.status == 429 || r.status >= 500)
          after: &pause ${response.json.responses.map(r, int(coalesce(r.headers["Retry-After"], pages.count))).max()}s
          json:
            requests: >-
              ${response.json.responses.filter(r, r.status == 429 || r.status >= 500)
                .map(r, steps.request.fields.merge({"id": r.id, "url": "/users/" + urlEncode(r.id) + steps.request.path}))}
        # A listed user without a mailbox in Exchange Online has no copy there.
        result: >-
          ${response.json.responses.filter(r, pages.count == 5 || r.status != 429 && r.status < 500).map(r, {
            "mailbox": r.id,
            "has_more": r.status == 200 && "@odata.nextLink" in coalesce(r.body, {}),
            "messages": coalesce(r.body.value, []).map(m, {
              "id": m.id, "mailbox": r.id, "folder": m.parentFolderId, "read": coalesce(m.isRead),
              "subject": has(m.subject) ? m.subject.truncate(1000) : null,
              "sender": canonical("email", coalesce(m.from.emailAddress.address)),
              "received_at_ms": has(m.receivedDateTime) ? [unixMillis(m.receivedDateTime), 0].max() : null}),
            "code": r.status == 200 ? (has(r.body.value) ? null : "bad_answer")
              : !has(with.recipient) && coalesce(r.body.error.code) == "MailboxNotEnabledForRESTAPI" ? null
              : r.status == 403 ? "denied" : r.status == 404 ? "not_found" : r.status == 429 ? "rate_limited"
              : r.status >= 500 ? "unavailable" : "refused"})}
      complete:
        when: size(steps.batches.flatten()) != size(steps.mailboxes)
        fail: {code: bad_answer, message: a batch is incomplete}
      messages:  # No more than a purge takes.
        result: ${steps.batches.flatten().map(b, b.messages).flatten().take(coalesce(with.limit, 10000), 4000000)}
    output:
      messages: ${steps.messages}
      unsearched: '${steps.batches.flatten().filter(b, has(b.code)).map(b, {"mailbox": b.mailbox, "code": b.code}).take(1000, 30000)}'
      truncated: >-
        ${size(steps.batches.flatten().map(b, b.messages).flatten()) > size(steps.messages)
        || steps.batches.flatten().exists(b, b.has_more || has(b.code))}

  mail.purge:
    steps:
      names: &plain
        when: with.messages.exists(m, m.mailbox in ["", ".", ".."] || m.id in ["", ".", ".."])
        fail: {code: parameters, message: "a message has no `id` or no `mailbox`; pass it as `mail.search` found it"}
      to: {result: recoverableitemsdeletions}
      headers: &headers {result: {Content-Type: application/json, Prefer: *immutable}}
      requests: &requests  # Graph compares the ids of requests in any case, and those of messages differ in case.
        foreach: {in: with.messages.distinct().chunks(20), as: messages}
        result: >-
          ${messages.map(m, {"id": m.id, "mailbox": m.mailbox, "request": {
            "id": sha256(m.mailbox + "/" + m.id).truncate(16), "method": "POST", "headers": steps.headers,
            "url": "/users/" + urlEncode(m.mailbox) + "/messages/" + urlEncode(m.id) + "/move",
            "body": {"destinationId": coalesce(steps.to, m.folder, "inbox")}}})}
      moved: &moved
        foreach: {in: steps.requests, as: moves}
        method: POST
        path: /v1.0/$batch
        json: {requests: "${moves.map(m, m.request)}"}
        pages:
          while: *busy
          after: *pause
          json:
            requests: ${moves.map(m, m.request).filter(q, response.json.responses.exists(r, r.id == q.id && (r.status == 429 || r.status >= 500)))}
        result: >-
          ${response.json.responses.filter(r, pages.count == 5 || r.status != 429 && r.status < 500)
            .map(r, moves.filter(m, m.request.id == r.id).map(m, {"id": m.id, "mailbox": m.mailbox,
              "code": r.status in [200, 201] ? null : r.status == 403 ? "denied" : r.status == 404 ? "not_found"
                : r.status == 429 ? "rate_limited" : r.status >= 500 ? "answer_lost" : "refused"})[0])}
      complete: &complete
        when: size(steps.moved.flatten()) != size(steps.requests.flatten())
        fail: {code: bad_answer, unknown: true, message: a batch is incomplete}
    output: {purged: &count "${size(steps.moved.flatten().filter(m, !has(m.code)))}", failed: &failed "${steps.moved.flatten().filter(m, has(m.code))}"}

  mail.restore:
    steps:
      names: *plain
      to: {result: "${null}"}  # Each message returns to its own folder.
      headers: *headers
      requests: *requests
      moved: *moved
      complete: *complete
    output: {restored: *count, failed: *failed}

examples:
  a mailbox that cannot be read is named:
    action: mail.search
    with: {subject: it's due, within: 1d}
    exchanges:
      - request: {method: GET, path: /v1.0/users, query: {$filter: null}}
        response:
          json:
            "@odata.nextLink": https://api.example/v1.0/users?$skiptoken=RFNwdAIAAQAAA-34d5XLdxkgiG7fxEuQ_tL3QwR15J4FrcAGeGMUgnwsLgtFU8ayz3nxjfLfoFNT_GYaH3vQVYHVthYM7DmhhIbuK0rg4HUsAxD-IukqrR1U
            value: [&ann {userPrincipalName: a@corp.example, mail: ann.lee@corp.example}, {userPrincipalName: robot@corp.example, mail: null}]
      - request: {method: GET, query: {$skiptoken: RFNwdAIAAQAAA-34d5XLdxkgiG7fxEuQ_tL3QwR15J4FrcAGeGMUgnwsLgtFU8ayz3nxjfLfoFNT_GYaH3vQVYHVthYM7DmhhIbuK0rg4HUsAxD-IukqrR1U}}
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
              - &copy
                id: a@corp.example
                status: 200
                body:
                  value:
                    - id: &id AAkALgAAAAAAHYQDEapmEc2byACqAC-EWg0A669czW83KR00ut4bv_U552xHr7KTxdU5
                      parentFolderId: &folder AQMkADLGw7zXIDUNc9T0ZyTAmJAaeI0A4sJe2da3ia8sncCYLor3NemtEHk0YqRsHmdNslhBptnVt_vs4DGTnqj7vrkAO8yBe38XZKr0wjK0rYqVYIYTKCVn
                      receivedDateTime: "2025-12-31T10:00:00Z"
                      isRead: false
    output:
      messages: [&message {id: *id, mailbox: a@corp.example, folder: *folder}]
      unsearched: [{mailbox: b@corp.example, code: denied}]
      truncated: true
  a recipient's mailbox is found by an address, and asked again while it is busy:
    action: mail.search
    with: {message_id: <20251231100000.4F3A91C0D7B2E865@mail.evil.example>, recipient: ann.lee@corp.example, within: 1d}
    exchanges:
      - request:
          method: GET
          query:
            $filter: >-
              userPrincipalName eq 'ann.lee@corp.example' or mail eq 'ann.lee@corp.example'
              or proxyAddresses/any(a:a eq 'smtp:ann.lee@corp.example')
        response: &users {json: {value: [*ann]}}
      - request: {method: POST}
        response: {json: {responses: [{id: a@corp.example, status: 429, headers: {Retry-After: "9"}}]}}
      - &read {request: {method: POST, json: {requests: [{id: a@corp.example}]}}, response: {json: {responses: [*copy]}}}
    output: {messages: [*message], truncated: false}
  a purge repeats only what was throttled:
    action: mail.purge
    with: {messages: [*message, {id: &other AAkALgAAAAAAHYQDEapmEc2byACqAC-EWg0ATp44cKMYfAuJiBfxLAqut7ZkiUGF95Ve, mailbox: b@corp.example}]}
    exchanges:
      - request:
          method: POST
          path: /v1.0/$batch
          json:
            requests:
              - url: /users/a%40corp.example/messages/AAkALgAAAAAAHYQDEapmEc2byACqAC-EWg0A669czW83KR00ut4bv_U552xHr7KTxdU5/move
                headers: {Prefer: *immutable}
                body: {destinationId: recoverableitemsdeletions}
              - {}
        response: {json: {responses: [{id: "d0c76a8cb6bbce68", status: 429}, &done {id: "e3448a2b9faa5244", status: 201}]}}
      - request: {method: POST, json: {requests: [{id: "d0c76a8cb6bbce68"}]}}
        response: {json: {responses: [{id: "d0c76a8cb6bbce68", status: 404, body: {error: {code: ErrorItemNotFound}}}]}}
    output: {purged: 1, failed: [{id: *other, code: not_found}]}
  a message without an answer is not purged:
    action: mail.purge
    with: {messages: [*message]}
    exchanges: [{request: {method: POST}, response: {json: {responses: []}}}]
    error: {code: bad_answer, unknown: true}
  a message returns to its folder:
    action: mail.restore
    with: {messages: [*message]}
    exchanges: [{request: {method: POST, json: {requests: [{body: {destinationId: *folder}}]}}, response: {json: {responses: [*done]}}}]
    output: {restored: 1, failed: []}
  mailboxes can be read and changed:
    action: preflight
    exchanges: [&listed {request: {method: GET}, response: *users}, *read, {request: {method: PATCH}, response: {status: 404}}]
  the application may only read:
    action: preflight
    exchanges: [*listed, *read, {request: {method: PATCH}, response: {status: 403}}]
    error: {code: denied, message: Mail.ReadWrite}
