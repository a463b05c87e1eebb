# url = "https://mail.corp.example:8080", user = "doveadm", and `password_file` with Dovecot's `doveadm_password`.
# A request is a list of commands. Each answer is ["doveadmResponse" or "error", DATA, TAG], with the status 200.
integration: dovecot
summary: Searches all mailboxes and moves messages, by Dovecot's HTTP API
tried_against: Dovecot 2.3.19. The examples are model-written after its answers.
connection:
  url: {about: "the server, as https://HOST:8080"}
  user: {about: the account, default: doveadm}
  password_file: {about: its password}
settings:
  purge_folder: {about: a folder that every mailbox has and its owner does not see, default: Recoverable/purged}

preflight:
  steps:
    users:
      method: POST
      path: /doveadm/v1
      json: [[user, {userMask: ["*"]}, users]]
      errors: &errors [{when: 'response.json[0][0] == "error"', code: unavailable, message: "doveadm failed with ${response.json[0][1]}; see Dovecot's log"}]
      result: ${response.json[0][1].userList}
    none: {when: "size(steps.users) == 0", fail: {code: not_found, message: Dovecot lists no mailbox}}
    move:  # No message has this GUID. The command still opens the purge folder.
      method: POST
      path: /doveadm/v1
      json: [[move, {user: "${steps.users[0]}", destinationMailbox: "${settings.purge_folder}", query: [mailbox, INBOX, guid, cordon-test]}, move]]
      errors:
        - when: response.json[0][0] == "error"
          code: refused
          message: "messages of ${steps.users[0]} cannot be moved to `${settings.purge_folder}`: ${response.json[0][1]}"
  output: {detail: "${size(steps.users)} mailboxes can be listed, and the first has the purge folder"}

actions:
  mail.search:
    steps:
      users:
        when: "!has(with.recipient)"
        method: POST
        path: /doveadm/v1
        json: [[user, {userMask: ["*"]}, users]]
        errors: *errors
        result: ${response.json[0][1].userList}
      fetch:
        result:
          field: [user, mailbox, guid, flags, date.received.unixtime, hdr.from.address, hdr.subject.utf8, hdr.message-id]
          query: >-
            ${["since", string([int(timestamp(call.now) - duration(with.within)), 1].max())]
            + ["not", "mailbox", settings.purge_folder]
            + (has(with.sender) ? ["from", with.sender] : [])
            + (coalesce(with.subject, "") != "" ? ["subject", with.subject] : [])
            + (has(with.message_id) ? ["header", "message-id", with.message_id] : [])}
      batches:  # One command for all users would fail as a whole at one damaged mailbox.
        foreach: {in: "coalesce(steps.users, [with.recipient]).chunks(50)", as: mailboxes}
        method: POST
        path: /doveadm/v1
        json: '${mailboxes.map(m, ["fetch", steps.fetch.merge({"user": m}), m])}'
        errors:
          - {when: "size(response.json) != size(mailboxes) || size(response.json[0]) != 3", code: bad_answer, message: the batch is incomplete}
          - when: has(with.recipient) && response.json[0][0] == "error" && response.json[0][1].exitCode == 67
            code: not_found
            message: there is no such mailbox
        result:
          unsearched: '${response.json.filter(r, r[0] == "error").map(r, {"mailbox": r[2], "code": r[1].exitCode == 67 ? "not_found" : "unavailable"})}'
          # Dovecot finds parts, in any case. A subject of the same length is the whole subject.
          messages: >-
            ${response.json.filter(r, r[0] != "error").map(r, r[1]).flatten().filter(m,
              (!has(with.sender) || canonical("email", m["hdr.from.address"]) == with.sender)
              && (!has(with.subject) || size(m["hdr.subject.utf8"].trim()) == size(with.subject.trim()))
              && (!has(with.message_id) || m["hdr.message-id"].trim() in [with.message_id, "<" + with.message_id + ">"]))
            .map(m, {"id": m.guid, "mailbox": m.user, "folder": m.mailbox, "subject": m["hdr.subject.utf8"].truncate(1000),
              "sender": m["hdr.from.address"].lowerAscii().truncate(320), "read": m.flags.contains("\\Seen"),
              "received_at_ms": [int(m["date.received.unixtime"]) * 1000, 0].max()})}
      messages:  # No more than a purge takes.
        result: ${steps.batches.map(b, b.messages).flatten().take(coalesce(with.limit, 10000), 4000000)}
    output:
      messages: ${steps.messages}
      unsearched: ${steps.batches.map(b, b.unsearched).flatten().take(1000, 30000)}
      truncated: ${size(steps.batches.map(b, b.messages).flatten()) > size(steps.messages) || steps.batches.exists(b, size(b.unsearched) > 0)}

  mail.purge:
    steps:
      names: &names
        when: with.messages.exists(m, m.mailbox.matches("[*?]"))
        fail: {code: parameters, message: Dovecot would read `*` or `?` in a mailbox as a wildcard}
      moved:  # Moving nothing succeeds too, so both sides are read afterwards.
        foreach: {in: with.messages, as: m}
        method: POST
        path: /doveadm/v1
        json:
          - - move
            - user: ${m.mailbox}
              destinationMailbox: ${settings.purge_folder}
              query: &outside [guid, "${m.id}", not, mailbox, "${settings.purge_folder}"]
            - move
          - &visible [fetch, {user: "${m.mailbox}", field: [mailbox], query: *outside}, visible]
          - &purged [fetch, {user: "${m.mailbox}", field: [mailbox], query: &inside [guid, "${m.id}", mailbox, "${settings.purge_folder}"]}, purged]
        result: &state
          failure:
            id: ${m.id}
            mailbox: ${m.mailbox}
            code: '${coalesce(response.json[0][1].exitCode, 68) in [67, 68] ? "not_found" : "refused"}'
          is_known: ${response.json[1][0] != "error" && response.json[2][0] != "error"}
          is_visible: ${size(response.json[1][1]) > 0}
          is_purged: ${size(response.json[2][1]) > 0}
    output:
      purged: ${size(steps.moved.filter(m, m.is_known && !m.is_visible && m.is_purged))}
      failed: ${steps.moved.filter(m, !m.is_known || m.is_visible).map(m, m.failure)}

  mail.restore:
    steps:
      names: *names
      moved:
        foreach: {in: with.messages, as: m}
        method: POST
        path: /doveadm/v1
        json:
          - [move, {user: "${m.mailbox}", destinationMailbox: '${coalesce(m.folder, "INBOX")}', query: *inside}, move]
          - *visible
          - *purged
        result: *state
    output:
      restored: ${size(steps.moved.filter(m, m.is_known && m.is_visible))}
      failed: ${steps.moved.filter(m, !m.is_known || !m.is_visible).map(m, m.failure)}

examples:
  a reply is not a copy, and a damaged mailbox is named:
    action: mail.search
    with: {subject: mailbox full, within: 1h}
    exchanges:
      - {request: {method: POST}, response: {json: [[doveadmResponse, {userList: [a@corp.example, b@corp.example]}, users]]}}
      - request:
          method: POST
          path: /doveadm/v1
          json:
            - [fetch, {user: a@corp.example, query: [since, "1767222000", not, mailbox, Recoverable/purged, subject, mailbox full]}, a@corp.example]
            - [fetch, {user: b@corp.example}, b@corp.example]
        response:
          json:
            - - doveadmResponse
              - - {user: a@corp.example, mailbox: INBOX, guid: 1767225000.M482913P20417.mail-1, flags: \Seen, date.received.unixtime: "1767225000",
                   hdr.from.address: CEO@evil.example, hdr.subject.utf8: Mailbox FULL}
                - {user: a@corp.example, guid: 1767225003.M917204P20431.mail-1, hdr.subject.utf8: "RE: mailbox full"}
              - a@corp.example
            - [error, {type: exitCode, exitCode: 75}, b@corp.example]
    output:
      {messages: [{id: 1767225000.M482913P20417.mail-1, mailbox: a@corp.example, sender: ceo@evil.example, read: true}],
       unsearched: [{mailbox: b@corp.example, code: unavailable}], truncated: true}
  an error with the status 200:
    action: mail.search
    with: {subject: hello, within: 1h}
    exchanges: [{request: {method: POST}, response: {json: [[error, {type: exitCode, exitCode: 75}, search]]}}]
    error: unavailable
  one of two mailboxes has no purge folder:
    action: mail.purge
    with: {messages: [{id: 1767225000.M482913P20417.mail-1, mailbox: a@corp.example}, {id: 1767225000.M482913P20417.mail-1, mailbox: b@corp.example}]}
    exchanges:
      - request: {method: POST}
        response: {json: [&none [doveadmResponse, [], t], *none, [doveadmResponse, [{mailbox: Recoverable/purged}], t]]}
      - request: {method: POST}
        response: {json: [[error, {exitCode: 68}, t], &inbox [doveadmResponse, [{mailbox: INBOX}], t], *none]}
    output: {purged: 1, failed: [{mailbox: b@corp.example, code: not_found}]}
  a message comes back:
    action: mail.restore
    with: {messages: [{id: 1767225000.M482913P20417.mail-1, mailbox: a@corp.example}]}
    exchanges: [{request: {method: POST}, response: {json: [*none, *inbox, *none]}}]
    output: {restored: 1, failed: []}
  mailboxes can be listed and changed:
    action: preflight
    exchanges:
      - &listed {request: {method: POST}, response: {json: [[doveadmResponse, {userList: [a@corp.example]}, users]]}}
      - {request: {method: POST}, response: {json: [*none]}}
  the purge folder is missing:
    action: preflight
    exchanges: [*listed, {request: {method: POST}, response: {json: [[error, {exitCode: 68}, move]]}}]
    error: {code: refused, message: Recoverable/purged}
