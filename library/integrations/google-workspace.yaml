# A service account with domain-wide delegation for the scopes below. Gmail has no search across mailboxes, so each one is
# asked in its owner's name. A purge moves a mail to the trash.
# Logs, roles and changes of Gmail's settings need further scopes, which docs/guides/clouds.md lists. They are not among the defaults,
# because Google gives no token at all if one scope is not delegated.
integration: google-workspace
summary: Accounts, sessions, mail, logs and alerts of Google Workspace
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
    log:
      method: GET
      path: /admin/reports/v1/activity/users/all/applications/login
      query: {maxResults: 1}
      accept: &refused response.status in [400, 403] && !response.text.matches("(?i)rateLimitExceeded|quotaExceeded|Precondition check failed")
      result: ${response.status == 200}
  output:
    detail: >-
      users can be read, and so can the tokens and the mailbox of ${size(steps.users)} of
      them${steps.log ? "" : ". The logs cannot be read; add the scope admin.reports.audit.readonly, and give the admin the privilege Reports"}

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
      change:
        <<: *user
        when: "!steps.user.suspended"
        method: PATCH
        json: {suspended: true}
        errors:
          - when: response.status == 403 && response.text.contains("Not Authorized")
            code: denied
            message: "Google has forbidden this change. To suspend an admin, the connection's jwt.subject needs the role Super Admin"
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

  identity.activity:
    calls_per_day: 50000  # The logs allow 250 requests with a filter in a minute, and a call makes up to seven.
    steps:
      lookup:
        <<: &lookup
          when: with.user.matches("^[^@/]+@[^@/]+$")
          method: GET
          path: /admin/directory/v1/users/${with.user}
          accept: response.status in [400, 403, 404] && !response.text.matches("(?i)rateLimitExceeded|quotaExceeded")
          result: {status: "${response.status}", user: "${response.json}"}
        when: has(with.user) && !has(with.key) && with.user.matches("^[^@/]+@[^@/]+$")
      may_read: &may_read  # An address of another organization gives 403 too. This request fails only if a permission is missing.
        when: coalesce(steps.lookup.status) == 403
        method: GET
        path: /admin/directory/v1/users
        query: {customer: my_customer, maxResults: 1}
      user: &account
        when: coalesce(steps.lookup.status) == 200
        result: '${steps.lookup.user.merge({"address": steps.lookup.user.primaryEmail.lowerAscii(), "suspended": coalesce(steps.lookup.user.suspended, false)})}'
      by_address: {result: "${!has(with.user) && !has(with.key) && !has(with.session)}"}
      logs:  # `pages` has 500 records each. Gmail's log is read for at most 30 days.
        result:
          - {name: login, pages: 2}
          - {name: user_accounts, pages: 1}
          - {name: token, pages: 2, event: authorize}
          - {name: admin, pages: 1}
          - {name: admin, pages: 1, of_all: true, filters: 'USER_EMAIL==${coalesce(steps.user.address, "")}'}
          - {name: gmail, pages: 2, event: delivery, filters: event_info.mail_event_type==1}
          - {name: gmail, pages: 4, event: delivery, filters: event_info.mail_event_type==7}
          - {name: drive, pages: 1, event: download}
      types:  # `thing` is the parameter that the text names. `gives` says whether that is the entry's name in identity.list_access.
        result:
          login_success: {kind: sign_in, text: signed in}
          login_failure: {kind: refused, text: failed to sign in}
          suspicious_login: &blocked {kind: refused, text: tried a sign-in that Google has blocked, risk: risky, proof: password}
          suspicious_login_less_secure_app: *blocked
          suspicious_programmatic_login: *blocked
          login_challenge: &challenge {kind: refused, text: failed at a challenge after the password, proof: password}
          login_verification: *challenge
          account_disabled_password_leak: {kind: other, text: was suspended by Google for a leaked password, risk: stolen}
          account_disabled_hijacked: {kind: other, text: was suspended by Google as hijacked, risk: stolen}
          user_signed_out_due_to_suspicious_session_cookie: {kind: other, text: was signed out by Google for a suspicious cookie, risk: risky}
          risky_sensitive_action_allowed: {kind: other, text: took the sensitive action, thing: sensitive_action_name}
          risky_sensitive_action_blocked: {kind: refused, text: was refused the sensitive action, thing: sensitive_action_name}
          password_edit: {kind: password_changed, text: changed the password}
          CHANGE_PASSWORD: {kind: password_changed, text: reset the password}
          2sv_disable: {kind: changed, text: turned 2-step verification off}
          2sv_enroll: {kind: added, text: turned 2-step verification on, access: factor, id: 2-step-verification}
          passkey_enrolled: {kind: added, text: added a passkey, access: factor, id: passkeys}
          recovery_email_edit: {kind: added, text: changed the recovery address, access: factor, id: recoveryEmail}
          recovery_phone_edit: {kind: added, text: changed the recovery phone, access: factor, id: recoveryPhone}
          email_forwarding_out_of_domain: {kind: added, text: forwarded all mail to, access: mail_rule, thing: email_forwarding_destination_address, gives: name}
          authorize: {kind: added, text: authorized the application, access: consent, thing: app_name}
          ASSIGN_ROLE: {kind: added, text: granted the role, access: role, thing: ROLE_NAME, gives: name}
          GRANT_ADMIN_PRIVILEGE: {kind: added, text: made a super administrator, access: role, name: _seed_admin_role}
          AUTHORIZE_API_CLIENT_ACCESS: {kind: added, text: delegated the domain to the client, access: key, id: delegations, thing: API_CLIENT_NAME}
          CREATE_USER: {kind: added, text: created an account, access: account}
          download: {kind: read, text: downloaded the file, thing: doc_title}
          delivery1: {kind: sent, text: sent the mail, thing: subject}
          delivery7: {kind: read, text: opened the mail, thing: subject}
      read:
        foreach: {in: "steps.logs.filter(log, steps.user != null || steps.by_address && !has(log.of_all))", as: log}
        method: GET
        path: '/admin/reports/v1/activity/users/${steps.by_address || has(log.of_all) ? "all" : steps.user.address}/applications/${log.name}'
        query:
          startTime: '${log.name == "gmail" && timestamp(with.until) - timestamp(with.since) > duration("30d") ? string(timestamp(with.until) - duration("30d")) : with.since}'
          endTime: ${with.until}
          actorIpAddress: "${steps.by_address ? with.address : null}"
          eventName: ${coalesce(log.event)}
          filters: ${coalesce(log.filters)}
          maxResults: 500
        accept: *refused
        pages: {<<: *pages, while: 'coalesce(response.json.nextPageToken, "") != "" && pages.count < log.pages'}
        result:
          - refused: "${response.status == 200 ? null : log.name}"
            has_more: ${coalesce(response.json.nextPageToken, "") != ""}
            # A challenge counts only if it has failed, and is neither the password itself nor a way to sign in without one.
            # A client with a number for its id is a service account, such as the connection's own. The user has not consented to it.
            records: >-
              ${coalesce(response.json.items, []).map(a, a.events.filter(e, e.name != "logout").filter(e, !(e.name in ["login_challenge", "login_verification"])
                || coalesce(e.parameters, []).exists(p, p.name == "login_challenge_status" && coalesce(p.value, "").matches("(?i)fail|incorrect"))
                  && e.parameters.exists(p, p.name == "login_challenge_method" && coalesce(p.multiValue, [coalesce(p.value, "none")]).exists(way, !(way in ["password", "passkey", "captcha", "none"]))))
              .map(e, {"a": a, "event": e.name,
                "names": coalesce(e.parameters, []).map(p, has(p.value) && p.name != "USER_EMAIL" && p.name.matches("_(EMAIL|NAME|ID)$"), p.value).take(3).join(", "),
                "given": coalesce(e.parameters, []).map(p, coalesce(p.messageValue.parameter, [p])).flatten()
                  .map(p, p.name in ["mail_event_type", "client_id", "scope", "is_suspicious", "USER_EMAIL", "affected_email_address", "subject", coalesce(steps.types[e.name].thing)],
                    {"name": p.name, "value": toText(coalesce(p.value, p.intValue, p.boolValue, p.multiValue, ""))})})).flatten()
              .map(r, r.merge({
                "type": coalesce(steps.types[r.event + r.given.map(p, p.name == "mail_event_type", p.value).join("")], {}),
                "client": coalesce(r.given.map(p, p.name == "client_id", p.value.truncate(300))[0]),
                "user": coalesce(r.given.map(p, p.name == "affected_email_address", p.value)[0], r.a.actor.email, r.a.actor.key, "unknown").lowerAscii().truncate(200),
                "target": coalesce(r.given.map(p, p.name == "USER_EMAIL", p.value.lowerAscii().truncate(200))[0])}))
              .filter(r, !coalesce(r.client, "").matches("^\\d+$") && (!has(log.of_all) || r.target == steps.user.address))
              .map(r, r.merge({"thing": coalesce(r.given.map(p, p.name == coalesce(r.type.thing), p.value.truncate(256))[0])}))
              .map(r, {
                "id": [r.a.id.time, toText(r.a.id.uniqueQualifier), r.event, sha256(toJson(r.given)).truncate(8)].join("/"), "time": r.a.id.time,
                "kind": coalesce(r.type.kind, log.name == "admin" ? "changed" : "other"), "user": r.user, "target": r.target == r.user ? null : r.target,
                "text": coalesce(r.type.text, "caused " + r.event) + (r.thing == null ? "" : " \"" + r.thing.truncate(60) + "\"")
                  + (has(r.type.text) || r.names == "" ? "" : " (" + r.names.truncate(120) + ")"),
                "proof": coalesce(r.type.proof),
                "address": coalesce(r.a.actor.applicationInfo.impersonation, false) ? null : canonical("ip", coalesce(r.a.ipAddress, "")),
                "network": coalesce(coalesce(r.a.networkInfo.ipAsn, []).map(number, string(number))[0]),
                "risk": r.given.exists(p, p.name == "is_suspicious" && p.value == "true") ? "risky" : coalesce(r.type.risk),
                "access": !has(r.type.access) ? null : {"kind": r.type.access, "id": coalesce(r.type.id, r.client),
                  "name": has(r.type.gives) && r.thing != null ? r.thing.lowerAscii() : coalesce(r.type.name),
                  "is_dangerous": r.type.access in ["mail_rule", "role", "key"] || r.given.exists(p, p.name == "scope" && p.value.matches("mail[.]google[.]com|/auth/gmail[.]"))}})}
      gaps:
        result:
          - when: ${size(steps.read) > 0 && timestamp(with.until) - timestamp(with.since) > duration("31d")}
            gap: {code: retention, text: "Gmail's log was read only for the last 30 days of the time. Ask identity.activity about the time before."}
          - when: ${size(steps.read) > 0 && timestamp(call.now) - timestamp(with.since) > duration("180d")}
            gap: {code: retention, text: Google keeps its logs for 180 days. Look for older activity in your own copy of the logs.}
          - when: ${steps.read.flatten().exists(page, has(page.refused))}
            gap:
              code: denied
              text: >-
                These logs of Google were not read: ${steps.read.flatten().map(page, has(page.refused), page.refused).distinct().join(", ")}.
                Delegate the scope admin.reports.audit.readonly, add it to the connection's jwt.scope, and check that your edition has these logs.
    output:
      records: ${steps.read.flatten().map(page, page.records).flatten().distinct()}
      truncated: ${steps.read.exists(log, log.all(page, page.has_more))}
      user: ${coalesce(steps.user.address)}
      delay_ms: 10800000  # The log of tokens can be hours late.
      gaps: ${steps.gaps.map(g, g.when, g.gap)}

  identity.list_access:
    steps:
      lookup: *lookup
      may_read: *may_read
      user: *account
      grants:
        when: steps.user != null
        method: GET
        path: /admin/directory/v1/users/${steps.user.id}/tokens
        accept: *refused
        result: >-
          ${response.status != 200 ? [{"unread": "consents", "needs": "admin.directory.user.security"}] : coalesce(response.json.items, []).map(t, {
            "kind": "consent", "id": t.clientId, "name": coalesce(t.displayText, t.clientId).truncate(200), "removal": "delete",
            "is_dangerous": coalesce(t.scopes, []).exists(scope, scope.matches("mail[.]google[.]com|/auth/gmail[.]"))})}
      codes:
        when: steps.user != null
        method: GET
        path: /admin/directory/v1/users/${steps.user.id}/asps
        accept: *refused
        result: >-
          ${response.status != 200 ? [{"unread": "app passwords", "needs": "admin.directory.user.security"}] : coalesce(response.json.items, []).map(p, {
            "kind": "token", "id": string(p.codeId), "name": coalesce(p.name, "app password").truncate(200), "removal": "delete",
            "created": !has(p.creationTime) ? null : string(fromUnixMillis(int(p.creationTime) * (size(p.creationTime) > 11 ? 1 : 1000)))})}
      assignments:
        <<: &assignments
          when: steps.user != null && steps.entry.type == "role"
          method: GET
          path: &assignments_path /admin/directory/v1/customer/my_customer/roleassignments
          query: {userKey: "${steps.user.id}", maxResults: 200}
          pages: *pages
          result: >-
            ${response.status != 200 ? [{"unread": "roles", "needs": "admin.directory.rolemanagement"}]
            : coalesce(response.json.items, []).map(a, a.merge({"id": a.roleId + (a.scopeType == "ORG_UNIT" ? "/" + a.orgUnitId : "")}))}
        when: coalesce(steps.user.isAdmin, false) || coalesce(steps.user.isDelegatedAdmin, false)
        accept: *refused
      roles:  # A role would come back without its condition or its end.
        foreach: {in: "coalesce(steps.assignments, []).filter(a, has(a.id))", as: assigned}
        method: GET
        path: /admin/directory/v1/customer/my_customer/roles/${assigned.roleId}
        result:
          kind: role
          id: ${assigned.id}
          name: ${response.json.roleName.truncate(256).lowerAscii()}
          removal: '${coalesce(assigned.condition, "") != "" || has(assigned.expirationDetails) ? "manual" : "disable"}'
          is_dangerous: true
      mail:
        <<: &gmail_settings
          foreach: {in: 'steps.user == null || steps.user.suspended || steps.entry.type == "role" ? [] : [steps.entry.type]', as: setting}
          api: gmail
          as_user: ${steps.user.address}
          method: GET
          path: /gmail/v1/users/me/settings/${setting}
          answer: text  # An empty list can come as 204, without a body.
          errors: [{when: response.status == 200 && response.json == null, code: bad_answer, message: this is not Gmail}]
          result: >-
            ${response.status >= 400 ? (response.text.contains("Mail service not enabled") ? [] : [{"unread": "settings of Gmail (" + setting + ")", "needs": "gmail.modify"}])
            : coalesce(response.json.filter, []).map(f, {"kind": "mail_rule", "id": "filters/" + f.id, "name": ("filter " + toJson(coalesce(f.criteria, {}))).truncate(200), "removal": "delete",
                "is_dangerous": "TRASH" in coalesce(f.action.addLabelIds, []) || has(f.action.forward) && !f.action.forward.lowerAscii().endsWith(steps.user.address.extract("@.*"))})
              + coalesce(response.json.delegates, []).map(d, d.verificationStatus in ["accepted", "pending"],
                {"kind": "role", "id": "delegates/" + d.delegateEmail, "name": "delegate " + d.delegateEmail, "removal": "disable"})
              + (!coalesce(response.json.enabled, false) ? [] : [{"kind": "mail_rule", "id": "autoForwarding/" + response.json.disposition + "/" + response.json.emailAddress,
                "name": response.json.emailAddress.lowerAscii(), "removal": "disable", "is_dangerous": !response.json.emailAddress.lowerAscii().endsWith(steps.user.address.extract("@.*"))}])}
        foreach: {in: 'coalesce(steps.user.isMailboxSetup, false) && !steps.user.suspended ? ["autoForwarding", "filters", "delegates"] : []', as: setting}
        accept: *refused
      unseen:  # The API does not show these. They are always listed, so that an addition in the log does not count as gone.
        when: steps.user != null
        result:
          - {kind: factor, id: passkeys, name: "passkeys, if any", removal: manual}
          - {kind: key, id: delegations, name: "domain-wide delegations, if any", removal: manual}
      all:
        result: >-
          ${steps.user == null ? [] : steps.grants + steps.codes + coalesce(steps.assignments, []).filter(a, has(a.unread)) + steps.roles + steps.mail.flatten() + steps.unseen
          + (["recoveryEmail", "recoveryPhone"].filter(field, coalesce(steps.user[field], "") != "") + (coalesce(steps.user.isEnrolledIn2Sv, false) ? ["2-step-verification"] : []))
            .map(id, {"kind": "factor", "id": id, "name": coalesce(steps.user[id], "2-step verification"), "removal": "manual"})}
    output:
      access: ${steps.all.filter(a, has(a.id))}
      truncated: false
      user: ${coalesce(steps.user.address)}
      is_disabled: ${coalesce(steps.user.suspended)}
      gaps: >-
        ${steps.all.map(a, has(a.unread), {"code": "denied", "text": "The account's " + a.unread + " were not listed. Delegate Google's scope " + a.needs + ", and add it to the connection."})
        + (coalesce(steps.user.isMailboxSetup, false) && steps.user.suspended
          ? [{"code": "suspended", "text": "Gmail does not show the forwarding, filters and delegates of a suspended user. Check them when you enable the account."}] : [])}

  identity.disable_access:
    steps:
      wanted: {result: false}
      <<: &switch
        entry: &entry
          result:
            type: >-
              ${with.kind == "mail_rule" ? with.id.extract("^(autoForwarding)/\\w+/.") : with.kind != "role" ? null : with.id.matches("^\\d+(/.+)?$") ? "role" : with.id.extract("^(delegates)/.")}
            parts: ${with.id.split("/")}
        supported: {when: steps.entry.type == null, fail: &unsupported {code: unsupported, message: "this action does not take this ${with.kind}; identity.list_access says how to remove each entry"}}
        lookup: *lookup
        may_read: *may_read
        user: *account
        known: &known {when: steps.user == null, fail: {code: not_found, message: "no user has the address ${with.user}"}}
        open: {when: steps.user.suspended && steps.entry.type != "role", fail: &suspended_mailbox {code: refused, message: "Gmail's settings of a suspended user cannot be changed; enable the account first"}}
        roles: *assignments
        mail: *gmail_settings
        active: &active_entries {result: "${coalesce(steps.roles, steps.mail.flatten()).filter(a, a.id == with.id)}"}
        change: {result: '${(size(steps.active) > 0) == steps.wanted ? "" : steps.entry.type}'}
        unassign:
          when: steps.change == "role"
          foreach: {in: steps.active, as: assigned}
          method: DELETE
          path: /admin/directory/v1/customer/my_customer/roleassignments/${assigned.roleAssignmentId}
        assign:
          when: steps.change == "role" && steps.wanted
          method: POST
          path: *assignments_path
          json:
            assignedTo: ${steps.user.id}
            roleId: ${steps.entry.parts[0]}
            scopeType: '${size(steps.entry.parts) > 1 ? "ORG_UNIT" : "CUSTOMER"}'
            orgUnitId: ${coalesce(steps.entry.parts[1])}
        forward:
          <<: &as_owner {api: gmail, as_user: "${steps.user.address}"}
          when: steps.change == "autoForwarding"
          method: PUT
          path: /gmail/v1/users/me/settings/autoForwarding
          json: '${steps.wanted ? {"enabled": true, "disposition": steps.entry.parts[1], "emailAddress": with.id.extract("^\\w+/\\w+/(.*)")} : {"enabled": false}}'
        dismiss: {<<: *as_owner, when: steps.change == "delegates" && !steps.wanted, method: DELETE, path: "/gmail/v1/users/me/settings/delegates/${steps.entry.parts[1]}"}
        delegate: {<<: *as_owner, when: steps.change == "delegates" && steps.wanted, method: POST, path: /gmail/v1/users/me/settings/delegates, json: {delegateEmail: "${steps.entry.parts[1]}"}}
        roles_after: *assignments
        mail_after: *gmail_settings
        applied:
          when: coalesce(steps.roles_after, steps.mail_after.flatten()).exists(a, a.id == with.id) != steps.wanted
          fail: {code: not_applied, message: Google does not show the change yet; try again, unknown: true}
    output: {was_inactive: "${size(steps.active) == 0}"}

  identity.enable_access:
    steps: {wanted: {result: true}, <<: *switch}
    output: {was_inactive: "${size(steps.active) == 0}"}

  identity.delete_access:
    steps:
      supported: {when: '!(with.kind in ["consent", "token"] || with.kind == "mail_rule" && with.id.startsWith("filters/"))', fail: *unsupported}
      lookup: *lookup
      may_read: *may_read
      user: *account
      known: *known
      open: {when: steps.user.suspended && with.kind == "mail_rule", fail: *suspended_mailbox}
      token: &token
        when: with.kind != "mail_rule"
        method: GET
        path: '/admin/directory/v1/users/${steps.user.id}/${with.kind == "consent" ? "tokens" : "asps"}/${with.id}'
        accept: response.status == 404
        result: ${response.status != 404}
      revoke: {<<: *token, when: steps.token == true, method: DELETE}
      revoked: {<<: *token, when: steps.token == true, poll: &until_gone {until: response.status == 404, every: 1s, timeout: 30s}}
      filter: &filter {<<: [*token, *as_owner], when: with.kind == "mail_rule", path: '/gmail/v1/users/me/settings/filters/${with.id.extract("/(.*)")}'}
      delete: {<<: *filter, when: steps.filter == true, method: DELETE}
      deleted: {<<: *filter, when: steps.filter == true, poll: *until_gone}
    output: {was_inactive: "${!coalesce(steps.token, steps.filter)}"}

read_back:
  account.disable:
    steps:
      state: {<<: *user, accept: response.status == 404, result: '${response.status == 404 ? "gone" : coalesce(response.json.suspended, false) ? "in_force" : "absent"}'}
    output: {state: "${steps.state}"}
  identity.disable_access:  # A suspended mailbox cannot be read, but it neither forwards mail nor lets a delegate in.
    steps: {entry: *entry, lookup: *lookup, may_read: *may_read, user: *account, roles: *assignments, mail: *gmail_settings, active: *active_entries}
    output: {state: '${steps.user == null ? "gone" : size(steps.active) > 0 ? "absent" : "in_force"}'}

examples:
  the delegation works:
    action: preflight
    exchanges:
      - {request: &get {method: GET}, response: {json: {users: [&one {primaryEmail: a@corp.example, isMailboxSetup: true}]}}}
      - {request: *get, response: {json: {}}}
      - {request: {method: GET, as_user: a@corp.example}, response: {json: {emailAddress: a@corp.example}}}
      - {request: *get, response: {status: 403}}
    output:
      detail: >-
        users can be read, and so can the tokens and the mailbox of 1 of them.
        The logs cannot be read; add the scope admin.reports.audit.readonly, and give the admin the privilege Reports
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
  a takeover:
    action: identity.activity
    with: &her_day {user: ann@corp.example, since: "2025-12-31T00:00:00Z", until: "2026-01-01T00:00:00Z"}
    exchanges:
      - &her {request: *get, response: {json: {id: "7", primaryEmail: A@corp.example, isMailboxSetup: true, isDelegatedAdmin: true}}}
      - request: {method: GET, path: /admin/reports/v1/activity/users/a@corp.example/applications/login}
        response:
          json:
            items:
              - &logged
                id: {time: "2025-12-31T10:00:00.000Z", uniqueQualifier: "1"}
                actor: {email: a@corp.example}
                ipAddress: 203.0.113.9
                networkInfo: {ipAsn: [64500]}
                events:
                  - {name: login_success, parameters: [{name: is_suspicious, boolValue: true}]}
                  - {name: email_forwarding_out_of_domain, parameters: [{name: email_forwarding_destination_address, value: X@bad.example}]}
                  - {name: login_verification, parameters: [&failed {name: login_challenge_status, value: Challenge Failed}, {name: login_challenge_method, multiValue: [google_prompt]}]}
                  - {name: login_challenge, parameters: [*failed, {name: login_challenge_method, multiValue: [password]}]}
                  - {name: ADD_GROUP_MEMBER, parameters: [{name: GROUP_EMAIL, value: finance@corp.example}]}
      - &nothing {request: *get, response: {json: {}}}
      - request: {method: GET, query: {eventName: authorize}}
        response:
          json:
            items:
              - {<<: *logged, events: [{name: authorize, parameters: [{name: client_id, value: c1}, {name: scope, multiValue: ["https://mail.google.com/"]}]}]}
              - {<<: *logged, events: [{name: authorize, parameters: [{name: client_id, value: "1042"}]}]}
      - *nothing
      - request: {method: GET, query: {filters: USER_EMAIL==a@corp.example}}
        response: {json: {items: [{<<: *logged, actor: {email: it@corp.example}, events: [{name: CHANGE_PASSWORD, parameters: [{name: USER_EMAIL, value: a@corp.example}]}]}]}}
      - request: *get
        response: {json: {items: [{<<: *logged, events: [{name: delivery, parameters: [{name: event_info, messageValue: {parameter: [{name: mail_event_type, intValue: "1"}]}}]}]}]}}
      - *nothing
      - &no_right {request: *get, response: {status: 403}}
    output:
      user: a@corp.example
      records:
        - {kind: sign_in, risk: risky, address: 203.0.113.9, network: "64500"}
        - {access: {kind: mail_rule, name: x@bad.example}}
        - {kind: refused, proof: password}
        - {text: caused ADD_GROUP_MEMBER (finance@corp.example)}
        - {access: {kind: consent, id: c1, is_dangerous: true}}
        - {kind: password_changed, target: a@corp.example}
        - {kind: sent}
      gaps: [{code: denied}]
  an address of another organization: {action: identity.activity, with: *her_day, exchanges: [*no_right, *nothing], output: {user: null, gaps: []}}
  all access is listed:
    action: identity.list_access
    with: {user: a@corp.example}
    exchanges:
      - *her
      - {request: *get, response: {json: {items: [{clientId: c1}]}}}
      - {request: *get, response: {json: {items: [{codeId: 3, creationTime: "1767175200000"}]}}}
      - &assigned {request: *get, response: {json: {items: [{roleAssignmentId: "9", roleId: "5", scopeType: ORG_UNIT, orgUnitId: ou1}]}}}
      - {request: *get, response: {json: {roleName: Help}}}
      - &forwarded {request: {method: GET, as_user: a@corp.example}, response: {json: &forwarding {enabled: true, emailAddress: x@bad.example, disposition: archive}}}
      - {request: *get, response: {json: {filter: [{id: f1, action: {addLabelIds: [TRASH]}}]}}}
      - {request: *get, response: {status: 204}}
    output:
      access: [{id: c1}, {created: "2025-12-31T10:00:00Z"}, {id: 5/ou1}, {id: autoForwarding/archive/x@bad.example, name: x@bad.example}, {id: filters/f1, is_dangerous: true},
        {id: passkeys}, {id: delegations}]
      gaps: []
  forwarding is turned off:
    action: identity.disable_access
    with: &her_forwarding {user: a@corp.example, kind: mail_rule, id: autoForwarding/archive/x@bad.example}
    exchanges: [*her, *forwarded, {request: {method: PUT, json: {enabled: false}}, response: {json: {}}}, *nothing]
  forwarding is turned on: {action: identity.enable_access, with: *her_forwarding, exchanges: [*her, *nothing, {request: {method: PUT, json: *forwarding}, response: {json: {}}}, *forwarded]}
  somebody has turned forwarding on: {action: read_back/identity.disable_access, with: *her_forwarding, exchanges: [*her, *forwarded], output: {state: absent}}
  a role comes back for its unit only:
    action: identity.enable_access
    with: {user: a@corp.example, kind: role, id: 5/ou1}
    exchanges: [*her, *nothing, {request: {method: POST, json: {roleId: "5", scopeType: ORG_UNIT, orgUnitId: ou1}}, response: {json: {}}}, *assigned]
  a filter is deleted:
    action: identity.delete_access
    with: {user: a@corp.example, kind: mail_rule, id: filters/f1}
    exchanges: [*her, *nothing, {request: {method: DELETE, path: /gmail/v1/users/me/settings/filters/f1, as_user: a@corp.example}, response: {status: 204}}, {request: *get, response: {status: 404}}]
  somebody has ended a suspension: {action: read_back/account.disable, with: {user: a@corp.example}, exchanges: [*her], output: {state: absent}}
