# A service account with domain-wide delegation for the scopes below. Gmail has no search across mailboxes, so each one is
# asked in its owner's name. A purge moves a mail to the trash.
integration: google-workspace
summary: Accounts, sessions, mail and alerts of Google Workspace
tried_against: No real server. The examples are model-written, and checked against Google's discovery documents.
connection:
  url: {about: the Admin SDK, default: "https://admin.googleapis.com"}
  urls.gmail: {about: the Gmail API, default: "https://gmail.googleapis.com"}
  urls.alerts: {about: the Alert Center API, default: "https://alertcenter.googleapis.com"}
  jwt.key_file: {about: the file with the JSON key of a service account}
  jwt.subject: {about: the address of the admin in whose name it acts}
  jwt.token_url: {about: the token endpoint, default: "https://oauth2.googleapis.com/token"}
  jwt.scope:
    about: the admin's scopes
    default: https://www.googleapis.com/auth/admin.directory.user https://www.googleapis.com/auth/admin.directory.user.security https://www.googleapis.com/auth/apps.alerts
  jwt.user_scope: {about: the scope for mailboxes, default: "https://www.googleapis.com/auth/gmail.modify"}
calls_per_minute: 2400  # For each of its APIs.
error_message: ${response.json.error.message}
errors:
  - {when: response.status < 300 && has(response.json.error), code: refused}
  - {when: 'response.status == 403 && response.text.matches("(?i)rateLimitExceeded|quotaExceeded")', code: rate_limited, retry_after: 5s}
  - {when: 'response.status == 400 && response.text.contains("Precondition check failed")', code: rate_limited, retry_after: 1s}  # Gmail says so now and then.

preflight:
  steps:
    users:
      method: GET
      path: /admin/directory/v1/users
      query: {customer: my_customer, maxResults: 20, query: isSuspended=false}
      result: ${response.json.users.filter(u, coalesce(u.isMailboxSetup, false)).map(u, u.primaryEmail).take(1)}
    grants: {foreach: &first {in: steps.users, as: user}, method: GET, path: "/admin/directory/v1/users/${user}/tokens"}
    mailbox: {foreach: *first, api: gmail, as_user: "${user}", method: GET, path: /gmail/v1/users/me/profile}
  output: {detail: "users can be read, and so can the tokens and the mailbox of ${size(steps.users)} of them"}

alerts:
  alert_center:
    mapping: google-workspace
    overlap: 1h
    steps:
      alerts:
        api: alerts
        method: GET
        path: /v1beta1/alerts
        query: {filter: 'createTime >= "${with.since}" AND createTime < "${with.until}"', pageSize: 100}
        pages: &pages {while: 'coalesce(response.json.nextPageToken, "") != ""', query: {pageToken: "${response.json.nextPageToken}"}}
        result: '${coalesce(response.json.alerts, []).map(a, {"id": a.alertId, "record": a})}'
    output: {alerts: "${steps.alerts}"}

actions:
  account.disable:
    warning: a suspended user gets no mail, and Cordon cannot search or purge that mailbox
    steps:
      user: &user {method: GET, path: "/admin/directory/v1/users/${with.user}", result: {id: "${response.json.id}", suspended: "${coalesce(response.json.suspended, false)}"}}
      change: {<<: *user, when: "!steps.user.suspended", method: PATCH, json: {suspended: true}}
      changed: {<<: *user, poll: {until: "coalesce(response.json.suspended, false)", every: 1s, timeout: 20s}}
    output: {user: "${with.user}", user_id: "${steps.user.id}", disabled: true, was_disabled: "${steps.user.suspended}"}

  account.enable:
    steps:
      user: *user
      change: {<<: *user, when: steps.user.suspended, method: PATCH, json: {suspended: false}}
      changed: {<<: *user, poll: {until: "!coalesce(response.json.suspended, false)", every: 1s, timeout: 20s}}
    output: {user: "${with.user}", user_id: "${steps.user.id}", enabled: true, was_disabled: "${steps.user.suspended}"}

  identity.revoke_sessions:
    warning: this also revokes the user's OAuth tokens and app passwords, which the user must then grant again
    steps:
      user: *user
      sign_out: {method: POST, path: "/admin/directory/v1/users/${steps.user.id}/signOut"}
      grants: {method: GET, path: "/admin/directory/v1/users/${steps.user.id}/tokens", result: "${coalesce(response.json.items, []).map(t, t.clientId)}"}
      revoke: {foreach: {in: steps.grants, as: id}, method: DELETE, path: "/admin/directory/v1/users/${steps.user.id}/tokens/${id}", accept: response.status == 404}
      codes: {method: GET, path: "/admin/directory/v1/users/${steps.user.id}/asps", result: "${coalesce(response.json.items, []).map(p, p.codeId)}"}
      delete: {foreach: {in: steps.codes, as: id}, method: DELETE, path: "/admin/directory/v1/users/${steps.user.id}/asps/${id}", accept: response.status == 404}
    output: {user: "${with.user}", user_id: "${steps.user.id}"}

  mail.search:
    steps:
      recipient:  # It may be an alias.
        when: has(with.recipient)
        method: GET
        path: /admin/directory/v1/users/${with.recipient}
        result: [{primaryEmail: "${response.json.primaryEmail}", suspended: "${coalesce(response.json.suspended, false)}"}]
      everybody:
        when: "!has(with.recipient)"
        method: GET
        path: /admin/directory/v1/users
        query: {customer: my_customer, maxResults: 500, fields: "nextPageToken,users(primaryEmail,suspended,archived,isMailboxSetup)"}
        pages: *pages
        result: >-
          ${response.json.users.filter(u, coalesce(u.isMailboxSetup, true))
            .map(u, {"primaryEmail": u.primaryEmail, "suspended": coalesce(u.suspended, false) || coalesce(u.archived, false)})}
      users: {result: "${coalesce(steps.recipient, steps.everybody)}"}
      search:  # Gmail matches words, and cannot escape a quote. So the headers are compared again below.
        result: >-
          ${"-in:trash after:" + string(call.now_ms / 1000 - int(duration(with.within)))
          + [["from", coalesce(with.sender, "")], ["subject", coalesce(with.subject, "")], ["rfc822msgid", coalesce(with.message_id, "")]]
            .filter(term, term[1] != "").map(term, " " + term[0] + ':"' + term[1].replace('"', " ") + '"').join("")}
      listed:
        foreach: {in: "steps.users.filter(u, !u.suspended).map(u, u.primaryEmail)", as: mailbox}
        api: gmail
        as_user: ${mailbox}
        method: GET
        path: /gmail/v1/users/me/messages
        query: {q: "${steps.search}", includeSpamTrash: true, maxResults: 500}
        accept: response.status == 400 && response.text.contains("Mail service not enabled")
        pages: *pages
        result: '${response.status == 400 ? [{"mailbox": mailbox, "code": "no_mailbox"}] : coalesce(response.json.messages, []).map(m, {"mailbox": mailbox, "id": m.id})}'
        failed_item: [{mailbox: "${mailbox}", code: "${error.code}"}]
      hits: {result: "${steps.listed.flatten().filter(m, has(m.id))}"}
      read:
        foreach: {in: "steps.hits.take(coalesce(with.limit, 10000))", as: message}
        <<: &of_message {api: gmail, as_user: "${message.mailbox}", accept: response.status == 404}
        method: GET
        path: /gmail/v1/users/me/messages/${message.id}
        query: {format: metadata, metadataHeaders: [From, Subject, Message-ID]}
        result: >-
          ${response.status == 404 ? [] : [["from", "subject", "message-id"].map(name,
              coalesce(coalesce(response.json.payload.headers, []).filter(h, h.name.lowerAscii() == name)[0].value, "").trim())]
            .map(h, {"sender": canonical("email", coalesce(h[0].extract("<([^<>]*)>$"), h[0])), "subject": h[1], "id": h[2].extract("^<?(.*?)>?$")})
            .filter(m, (!has(with.sender) || coalesce(m.sender, "").lowerAscii() == with.sender.lowerAscii())
              && (!has(with.subject) || m.subject.lowerAscii() == with.subject.trim().lowerAscii())
              && (!has(with.message_id) || m.id == with.message_id.extract("^<?(.*?)>?$")))
            .map(m, message.merge({
              "sender": m.sender, "subject": m.subject.truncate(1000), "received_at_ms": [int(response.json.internalDate), 0].max(),
              "folder": coalesce(coalesce(response.json.labelIds, []).filter(l, l in ["INBOX", "SPAM"])[0]),
              "read": !("UNREAD" in coalesce(response.json.labelIds, []))}))}
        failed_item: [{mailbox: "${message.mailbox}", code: "${error.code}"}]
      unsearched:
        result: >-
          ${(steps.listed + steps.read).flatten().filter(m, has(m.code)).distinct()
          + steps.users.filter(u, u.suspended).map(u, {"mailbox": u.primaryEmail, "code": "suspended"})}
    output:
      messages: ${steps.read.flatten().filter(m, !has(m.code))}
      truncated: ${size(steps.hits) > size(steps.read) || size(steps.unsearched) > 0}
      unsearched: ${steps.unsearched.take(100)}

  mail.purge:
    warning: Gmail moves a purged mail to the trash, where its owner can still open it. After 30 days it is deleted, and no undo brings it back
    steps:
      moved:
        <<: *of_message
        foreach: &messages {in: with.messages, as: message}
        method: POST
        path: /gmail/v1/users/me/messages/${message.id}/trash
        result: {id: "${message.id}", mailbox: "${message.mailbox}", code: '${response.status == 404 ? "gone" : "TRASH" in response.json.labelIds ? "" : "not_applied"}'}
        failed_item: &not_moved {id: "${message.id}", mailbox: "${message.mailbox}", code: '${error.unknown ? "answer_lost" : error.code}'}
    output: {purged: '${size(steps.moved.filter(m, m.code == ""))}', failed: '${steps.moved.filter(m, !(m.code in ["", "gone"]))}'}

  mail.restore:
    steps:
      moved:
        <<: *of_message
        foreach: *messages
        method: POST
        path: /gmail/v1/users/me/messages/${message.id}/untrash
        result: '${message.merge({"code": response.status == 404 ? "not_found" : "TRASH" in coalesce(response.json.labelIds, []) ? "not_applied" : ""})}'
        failed_item: *not_moved
      filed:  # The trash has taken this label away.
        <<: *of_message
        foreach: {in: 'steps.moved.filter(m, m.code == "" && has(m.folder))', as: message}
        method: POST
        path: /gmail/v1/users/me/messages/${message.id}/modify
        json: {addLabelIds: ["${message.folder}"]}
        result: {code: ""}
        failed_item: *not_moved
      failed: {result: '${(steps.moved + steps.filed).filter(m, m.code != "").map(m, {"id": m.id, "mailbox": m.mailbox, "code": m.code})}'}
    output: {restored: "${size(steps.moved) - size(steps.failed)}", failed: "${steps.failed}"}

examples:
  the delegation works:
    action: preflight
    exchanges:
      - {request: &get {method: GET}, response: {json: {users: [&one {primaryEmail: a@corp.example, isMailboxSetup: true}]}}}
      - {request: *get, response: {json: {}}}
      - {request: {method: GET, as_user: a@corp.example}, response: {json: {emailAddress: a@corp.example}}}
  Google throttles with 403:
    action: preflight
    exchanges: [{request: *get, response: {status: 403, json: {error: {errors: [{reason: userRateLimitExceeded}]}}}}]
    error: rate_limited
  alerts come in pages:
    action: alerts/alert_center
    with: {since: "2025-12-31T23:00:00.000Z", until: "2026-01-01T00:00:00.000Z"}
    exchanges:
      - request: {method: GET, query: {filter: 'createTime >= "2025-12-31T23:00:00.000Z" AND createTime < "2026-01-01T00:00:00.000Z"'}}
        response: {json: {alerts: [{alertId: a1}], nextPageToken: p}}
      - {request: {method: GET, query: {pageToken: p}}, response: {json: {}}}
    output: {alerts: [{id: a1}]}
  a user is suspended:
    action: account.disable
    with: &who {user: a@corp.example}
    exchanges:
      - &active {request: {method: GET, path: /admin/directory/v1/users/a@corp.example}, response: {json: {id: "7", suspended: false}}}
      - {request: {method: PATCH, json: {suspended: true}}, response: {json: {id: "7"}}}
      - &suspended {request: *get, response: {json: {id: "7", suspended: true}}}
    output: {was_disabled: false}
  a user comes back:
    action: account.enable
    with: *who
    exchanges: [*suspended, {request: {method: PATCH, json: {suspended: false}}, response: {json: {id: "7"}}}, *active]
  sessions, tokens and app passwords end:
    action: identity.revoke_sessions
    with: *who
    exchanges:
      - *active
      - {request: {method: POST, path: /admin/directory/v1/users/7/signOut}, response: {status: 204}}
      - {request: *get, response: {json: {items: [{clientId: c1}]}}}
      - {request: {method: DELETE, path: /admin/directory/v1/users/7/tokens/c1}, response: {status: 204}}
      - {request: *get, response: {json: {items: [{codeId: 3}]}}}
      - {request: {method: DELETE, path: /admin/directory/v1/users/7/asps/3}, response: {status: 204}}
  only the whole subject counts, and a suspended user is named:
    action: mail.search
    with: {within: 1d, sender: x@bad.example, subject: 'Pay "now"'}
    exchanges:
      - {request: *get, response: {json: {users: [*one, {primaryEmail: b@corp.example, suspended: true}]}}}
      - request: {method: GET, as_user: a@corp.example, query: {q: '-in:trash after:1767139200 from:"x@bad.example" subject:"Pay  now "'}}
        response: {json: {messages: [{id: m1}, {id: m2}]}}
      - request: *get
        response: {json: {internalDate: "5", labelIds: [UNREAD, INBOX], payload: {headers: [&from {name: From, value: "Bank <X@bad.example>"}, {name: Subject, value: 'PAY "now"'}]}}}
      - {request: *get, response: {json: {internalDate: "6", payload: {headers: [*from, {name: Subject, value: Do not pay now}]}}}}
    output: {messages: [&found {id: m1, mailbox: a@corp.example, folder: INBOX}], unsearched: [{mailbox: b@corp.example, code: suspended}]}
  a mailbox that fails is named, and the search goes on:
    action: mail.search
    with: {within: 1d, sender: x@bad.example}
    exchanges:
      - {request: *get, response: {json: {users: [{primaryEmail: b@corp.example}, *one]}}}
      - {request: *get, response: {status: 403}}
      - {request: *get, response: {json: {messages: [{id: m1}]}}}
      - {request: *get, response: {json: {internalDate: "5", payload: {headers: [*from]}}}}
    output: {messages: [{id: m1}], truncated: true, unsearched: [&closed {mailbox: b@corp.example, code: denied}]}
  so does a purge:
    action: mail.purge
    with: &two_mails {messages: [{id: m2, mailbox: b@corp.example, folder: INBOX}, *found]}
    exchanges: [&forbidden {request: {method: POST}, response: {status: 403}}, {request: {method: POST}, response: {json: {labelIds: [TRASH]}}}]
    output: {purged: 1, failed: [*closed]}
  so does a restore:
    action: mail.restore
    with: *two_mails
    exchanges: [*forbidden, &taken {request: {method: POST, as_user: a@corp.example}, response: {json: {id: m1}}}, *taken]
    output: {restored: 1, failed: [*closed]}
  a purge fails if all mailboxes fail:
    action: mail.purge
    with: *two_mails
    exchanges: [{request: {method: POST}, response: lost}, *forbidden]
    error: {code: denied, unknown: true}
  a mail goes to the trash:
    action: mail.purge
    with: {messages: [*found]}
    exchanges: [{request: {method: POST, as_user: a@corp.example, path: /gmail/v1/users/me/messages/m1/trash}, response: {json: {labelIds: [TRASH]}}}]
    output: {purged: 1, failed: []}
  a mail comes back to the inbox:
    action: mail.restore
    with: {messages: [*found]}
    exchanges:
      - {request: {method: POST, path: /gmail/v1/users/me/messages/m1/untrash}, response: {json: {id: m1}}}
      - {request: {method: POST, json: {addLabelIds: [INBOX]}}, response: {json: {labelIds: [INBOX]}}}
    output: {restored: 1, failed: []}
