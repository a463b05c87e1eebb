# Application permissions: Mail.ReadWrite, User.Read.All. For accounts also MailboxSettings.ReadWrite and AuditLogsQuery.Read.All.
# A batch has 20 requests, each with its own status. Those that a busy mailbox refuses are sent again, up to four times.
integration: microsoft-365
summary: Mail and inbox rules of Exchange Online, and the audit log of Microsoft 365, by Microsoft Graph
tried_against: No real server. The examples are model-written after Graph's pages and SDK, and public samples of the audit log.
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
    log:
      method: GET
      path: /v1.0/security/auditLog/queries
      accept: &no_audit response.status in [400, 403, 404]
      result: ${response.status == 200 && size(response.json.value) >= 0}
  output:
    detail: >-
      ${size(steps.readable)} of the first ${size(steps.users.take(20))} mailboxes can be read, and a change was not
      forbidden${steps.log ? "" : ". The audit log cannot be searched; turn auditing on, and grant AuditLogsQuery.Read.All"}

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

  identity.activity:  # A search can outlast a call. So a call joins an earlier one that still runs, and falls back on the last that has ended.
    calls_per_day: 200  # A call starts one search, and a tenant may start so many. Further licences can raise that.
    steps:
      quoted: &quoted {result: "${coalesce(with.user, \"\").replace(\"'\", \"''\")}"}
      owners:
        <<: &owners  # A sign-in name wins over another user's address.
          when: steps.quoted.contains("@")
          method: GET
          path: /v1.0/users
          query:
            $select: *names
            $filter: userPrincipalName eq '${steps.quoted}' or mail eq '${steps.quoted}' or proxyAddresses/any(a:a eq 'smtp:${steps.quoted}')
          result: >-
            ${[response.json.value.map(u, u.userPrincipalName.lowerAscii())].map(names, with.user.lowerAscii() in names ? [with.user.lowerAscii()] : names)[0]}
        when: steps.quoted.contains("@") && !has(with.key)
      several: &several
        when: size(coalesce(steps.owners, [])) > 1
        fail: {code: ambiguous, message: 'several users have this address; give a sign-in name: ${steps.owners.join(", ")}'}
      user: &owner {result: "${coalesce(steps.owners[0])}"}
      subject:
        result: >-
          ${steps.user != null ? {"userPrincipalNameFilters": [steps.user]} : has(with.user) || has(with.key) ? null
          : !has(with.session) ? {"ipAddressFilters": [with.address]} : with.session.matches("^[0-9a-f-]{36}$") ? {"keywordFilter": with.session} : null}
      types:  # An `id` is that of a place which Graph does not show. See `unseen` in identity.list_access.
        result:
          New-InboxRule: {kind: added, text: created the inbox rule, access: mail_rule}
          Set-InboxRule: {kind: added, text: changed the inbox rule, access: mail_rule}
          Enable-InboxRule: {kind: added, text: enabled the inbox rule, access: mail_rule}
          UpdateInboxRules: {kind: added, text: saved the inbox rule, access: mail_rule}
          Remove-InboxRule: {kind: changed, text: removed the inbox rule}
          Set-Mailbox: {kind: added, text: changed the settings of the mailbox, access: mail_rule, id: mailbox-forwarding}
          New-TransportRule: {kind: added, text: created the mail flow rule, access: mail_rule, id: mail-flow-rules}
          Set-TransportRule: {kind: added, text: changed the mail flow rule, access: mail_rule, id: mail-flow-rules}
          Add-MailboxPermission: {kind: added, text: opened the mailbox, access: role, id: mailbox-permissions}
          Add-RecipientPermission: {kind: added, text: gave the right to send as, access: role, id: mailbox-permissions}
          Add-MailboxFolderPermission: &folder_right {kind: added, text: opened the folder, access: role, id: mailbox-permissions}
          Set-MailboxFolderPermission: *folder_right
          Add-RoleGroupMember: &other_change {kind: changed}
          New-ManagementRoleAssignment: *other_change
          New-InboundConnector: *other_change
          New-JournalRule: *other_change
          Set-CASMailbox: *other_change
          Set-AdminAuditLogConfig: *other_change
          Set-MailboxAuditBypassAssociation: *other_change
          MailItemsAccessed: {kind: read, text: read mail in}
          Send: {kind: sent, text: sent the mail}
          SendAs: {kind: sent, text: sent the mail}
          SendOnBehalf: {kind: sent, text: sent the mail}
          HardDelete: {kind: changed, text: purged mail}
          FileDownloaded: {kind: read, text: downloaded the file}
          FileSyncDownloadedFull: {kind: read, text: downloaded the file}
          AnonymousLinkCreated: {kind: changed, text: made a public link to}
      search:
        when: steps.subject != null
        result: >-
          ${steps.subject.merge({"displayName": "Cordon " + sha256(toJson(steps.subject) + toJson(steps.types.keys())).truncate(24),
            "operationFilters": steps.types.keys(), "filterStartDateTime": with.since, "filterEndDateTime": with.until})}
      earlier:
        when: steps.search != null
        method: GET
        path: /v1.0/security/auditLog/queries
        accept: *no_audit
        pages: &log_pages {while: 'response.status == 200 && "@odata.nextLink" in response.json && pages.count < 20', url: '${response.json["@odata.nextLink"]}', after: 100ms}
        result: >-
          ${(response.status != 200 ? [] : response.json.value)
            .filter(q, coalesce(q.displayName) == steps.search.displayName && timestamp(q.filterStartDateTime) <= timestamp(with.since))
            .map(q, {"id": q.id, "status": q.status, "lag_ms": [unixMillis(with.until) - unixMillis(q.filterEndDateTime), 0].max()})}
      joined:  # A search that covers the whole time is used again, even if it has ended or failed. So a repeat costs no search.
        result: >-
          ${coalesce(coalesce(steps.earlier, []).filter(q, q.status == "succeeded" && q.lag_ms < 1000)[0],
            coalesce(steps.earlier, []).filter(q, q.status in ["notStarted", "running"] && q.lag_ms < 3600000)[0],
            coalesce(steps.earlier, []).filter(q, q.lag_ms < 1000)[0])}
      started:
        when: steps.search != null && steps.joined == null
        method: POST
        read_only: true
        path: /v1.0/security/auditLog/queries
        json: ${steps.search}
        accept: *no_audit
        result: '${response.status >= 400 ? null : {"id": response.json.id, "lag_ms": 0}}'
      deadline_ms: {result: "${call.now_ms + 240000}"}
      awaited:
        when: coalesce(steps.joined, steps.started) != null
        method: GET
        path: /v1.0/security/auditLog/queries/${coalesce(steps.joined, steps.started).id}
        poll: {until: '!(response.json.status in ["notStarted", "running"]) || call.now_ms >= steps.deadline_ms', every: 2s, timeout: 6m}
        result: '${[coalesce(steps.joined, steps.started).merge({"status": response.json.status})]}'
      ended: {result: '${(coalesce(steps.awaited, []) + coalesce(steps.earlier, [])).filter(q, q.status == "succeeded")}'}
      newest: {when: size(steps.ended) > 0, result: "${[steps.ended.map(q, q.lag_ms).min()].map(least, steps.ended.filter(q, q.lag_ms == least)[0])[0]}"}
      microsoft:  # Graph and Outlook's mobile service reach a mailbox from these networks.
        result: [20.20.32.0/19, 20.190.128.0/18, 20.231.128.0/19, 40.96.0.0/13, 40.104.0.0/15, 40.126.0.0/18, 52.96.0.0/12, "2603:1000::/24", "2a01:111::/32"]
      log:
        when: steps.newest != null
        method: GET
        path: /v1.0/security/auditLog/queries/${steps.newest.id}/records
        query: {$top: 999}
        pages: *log_pages
        result:
          - has_more: ${"@odata.nextLink" in response.json}
            # Without its parameters, a rule or a change of a mailbox would pass for a harmless one.
            has_unknown_form: >-
              ${response.json.value.exists(e, e.operation in steps.types && e.operation.matches("-|InboxRules") && [coalesce(e.auditData, {}), coalesce(e.auditData.dynamicProperties, {})]
                .all(data, !has(data.Parameters) && !has(data.OperationProperties)))}
            # Graph's schema has a record's fields in `dynamicProperties`, and public samples have them beside it.
            records: >-
              ${response.json.value.filter(e, e.operation in steps.types && timestamp(e.createdDateTime) >= timestamp(with.since) && timestamp(e.createdDateTime) <= timestamp(with.until))
              .map(e, e.merge({"auditData": coalesce(e.auditData, {}).merge(coalesce(e.auditData.dynamicProperties, {}))}))
              .map(e, {"e": e, "data": e.auditData, "type": steps.types[e.operation], "user": coalesce(e.userPrincipalName, e.auditData.UserId, "unknown").lowerAscii().truncate(200),
                "given": coalesce(e.auditData.Parameters, e.auditData.OperationProperties, []).filter(p, coalesce(p.Value, "") != ""),
                "ip": [coalesce(e.auditData.ClientIPAddress, e.auditData.ClientIP, e.clientIp, "")].map(ip, canonical("ip", coalesce(ip.extract("^\\[(.*)\\]"), ip.extract("^([0-9.]+):\\d+$"), ip)))[0]})
              .map(r, r.merge({
                "to": r.given.map(p, p.Name.matches("^(Forward|Redirect|BlindCopyTo)"), p.Value)
                  + r.given.map(p, p.Name == "RuleActions" && p.Value.matches("Forward|Redirect"), coalesce(p.Value.extract("Recipients\":\\[([^\\]]*)"), "")),
                "grantee": coalesce(r.given.map(p, p.Name in ["User", "Trustee", "Member", "GrantSendOnBehalfTo"], p.Value.replace(coalesce(p.Value.extract("^[^;]*/"), "/"), ""))[0]),
                "object": !r.e.operation.contains("-") ? null
                  : coalesce((r.given.map(p, p.Name in ["Identity", "Name"], p.Value) + [coalesce(r.data.ObjectId, "")]).map(name, name != "", name.extract("[^/]*$"))[0]),
                "rule": !r.e.operation.contains("InboxRule") ? null : coalesce((r.given.map(p, p.Name in ["Name", "RuleName"], p.Value)
                  + r.given.map(p, p.Name == "Identity" && !p.Value.matches("\\d{15}$"), p.Value.extract("[^\\\\]*$"))).map(name, name.truncate(256))[0]),
                "mailbox": coalesce(r.data.MailboxOwnerUPN, r.given.map(p, p.Name in ["Mailbox", "Identity"] && p.Value.matches("^[^\\\\ ]+@[\\w.-]+$")
                  && (p.Name == "Mailbox" || !r.e.operation.endsWith("Rule")), p.Value)[0], r.user).lowerAscii().truncate(200)}))
              .map(r, r.merge({"type": r.e.operation == "Set-Mailbox" && size(r.to) == 0 && r.grantee != null
                ? steps.types["Add-RecipientPermission"].merge({"text": "gave the right to send on behalf of"}) : r.type}))
              .map(r, r.merge({"kind": coalesce(r.data.ResultStatus) in ["False", "Failed"] ? "refused"
                : r.e.operation == "Set-Mailbox" && size(r.to) == 0 && r.grantee == null || r.given.exists(p, p.Name == "RuleOperation" && p.Value.matches("Remove|Delete")) ? "changed" : r.type.kind}))
              .map(r, {
                "id": r.e.id, "time": r.e.createdDateTime, "kind": r.kind, "user": r.user, "target": r.mailbox == r.user ? null : r.mailbox,
                "text": (r.kind == "refused" ? "failed at " + r.e.operation : coalesce(r.type.text, "ran " + r.e.operation + " on")
                  + [coalesce(r.rule, r.data.Item.Subject, r.data.SourceFileName, r.data.Folders[0].Path, r.kind == "read" ? coalesce(r.data.Item.ParentFolder.Name, "a folder") : null,
                    r.object, r.kind == "read" ? null : coalesce(r.data.ObjectId))].map(thing, thing == null ? "" : " \"" + thing.truncate(80) + "\"")[0]
                  + (r.grantee == null ? "" : " to \"" + r.grantee.truncate(80) + "\"")
                  + (size(r.to) > 0 ? ", which forwards to " + r.to.join(", ") : "")).truncate(200),
                "address": r.ip == null || steps.microsoft.exists(net, net.containsIP(r.ip)) ? null : r.ip,
                "session": coalesce(r.data.AppAccessContext.AADSessionId, r.data.SessionId, "").extract("^.*[^0-].*$"),
                "access": r.kind != "added" ? null : {"kind": r.type.access, "id": coalesce(r.type.id), "name": r.rule, "is_dangerous":
                  r.to.join(";").lowerAscii().split("@").map(part, part.extract("^[\\w.-]*")).filter(domain, domain == r.mailbox.extract("[^@]*$")).size() < size(r.to.join(";").split("@")) - 1
                  || r.given.exists(p, p.Name.endsWith("DeleteMessage") && p.Value == "True" || p.Name == "RuleActions" && p.Value.contains("Delete"))}})}
      found:  # The log has no order. Additions are kept first, so that much reading cannot hide a rule.
        result: >-
          ${[coalesce(steps.log, []).map(page, page.records).flatten()].map(all, [all.map(r, r.time).sort()].map(times, {"is_cut": size(all) > 3000, "records":
            (all.filter(r, r.kind == "added") + all.filter(r, r.kind != "added" && (size(all) <= 3000 || r.time >= times[size(all) - 3000]))).take(3500)}))[0][0]}
      gaps:
        result:
          - when: ${steps.search != null && steps.awaited == null}
            gap: {code: denied, text: "The audit log of Microsoft 365 was not searched. Turn auditing on in Purview, and grant the connection AuditLogsQuery.Read.All."}
          - when: ${steps.awaited != null && (steps.newest == null || steps.newest.lag_ms > 3600000)}
            gap: {code: pending, text: "The search of Microsoft 365's audit log has no result yet, so mail rules and the use of mail may be missing. Trace again in a quarter of an hour."}
          - when: ${coalesce(steps.log, []).exists(page, page.has_unknown_form)}
            gap: {code: unsupported, text: "Some changes in Microsoft 365's audit log have a form that Cordon cannot read, so a forwarding may be missing. Read them in Purview."}
          - when: ${steps.search != null && timestamp(call.now) - timestamp(with.since) > duration("180d")}
            gap: {code: retention, text: "Microsoft 365 keeps its audit log for 180 days, unless you have Audit (Premium). Look for older activity in your own copy of the log."}
    output:
      records: ${steps.found.records}
      truncated: ${steps.found.is_cut || steps.log != null && steps.log.all(page, page.has_more)}
      user: ${steps.user}
      delay_ms: ${5400000 + [coalesce(steps.newest.lag_ms, 0), 3600000].min()}
      gaps: ${steps.gaps.map(g, g.when, g.gap)}

  identity.list_access:
    steps:
      quoted: *quoted
      owners: *owners
      several: *several
      user: *owner
      rules:  # A user without a mailbox in Exchange Online gives 404.
        when: steps.user != null
        method: GET
        path: /v1.0/users/${steps.user}/mailFolders/inbox/messageRules
        accept: response.status in [403, 404]
        pages: {while: 'response.status == 200 && "@odata.nextLink" in response.json', url: '${response.json["@odata.nextLink"]}'}
        result: >-
          ${response.status == 403 ? [{"is_denied": true}] : response.status == 404 ? [] : response.json.value.filter(r, r.isEnabled).map(r, {
            "kind": "mail_rule", "id": r.id, "name": coalesce(r.displayName, "").truncate(256), "removal": coalesce(r.isReadOnly, false) ? "manual" : "disable",
            "is_dangerous": coalesce(r.actions.delete, false) || coalesce(r.actions.permanentDelete, false)
              || (coalesce(r.actions.forwardTo, []) + coalesce(r.actions.redirectTo, []) + coalesce(r.actions.forwardAsAttachmentTo, []))
                .exists(to, !(coalesce(to.emailAddress.address, "").lowerAscii().extract("@[^@]*$") in [null, steps.user.extract("@[^@]*$")]))})}
      unseen:  # The API does not show these. They are always listed, so that an addition in the log does not count as gone.
        when: steps.user != null
        result:
          - {kind: mail_rule, id: mailbox-forwarding, name: "forwarding in the mailbox's settings, if any", removal: manual}
          - {kind: mail_rule, id: mail-flow-rules, name: "mail flow rules, if any", removal: manual}
          - {kind: role, id: mailbox-permissions, name: "permissions on mailboxes, if any", removal: manual}
    output:
      access: ${coalesce(steps.rules, []).filter(r, has(r.id)) + coalesce(steps.unseen, [])}
      truncated: false
      user: ${steps.user}
      gaps: >-
        ${coalesce(steps.rules, []).map(r, has(r.is_denied), {"code": "denied", "text": "The account's inbox rules were not listed. Grant the connection MailboxSettings.ReadWrite."})}

  identity.disable_access:
    steps:
      wanted: {result: false}
      <<: &switch_rule
        supported: {when: with.kind != "mail_rule", fail: {code: unsupported, message: "this connection changes only inbox rules; use a connection of the kind entra-id"}}
        quoted: *quoted
        owners: *owners
        several: *several
        user: *owner
        known: {when: steps.user == null, fail: {code: not_found, message: "no user has the name or address ${with.user}"}}
        before: &rule_enabled
          when: steps.user != null
          method: GET
          path: &rule /v1.0/users/${steps.user}/mailFolders/inbox/messageRules/${with.id}
          accept: response.status == 404
          result: "${response.status == 404 ? null : response.json.isEnabled}"
        gone: {when: steps.wanted && steps.before == null, fail: {code: not_found, message: the rule no longer exists}}
        change: {when: steps.before == !steps.wanted, method: PATCH, path: *rule, json: {isEnabled: "${steps.wanted}"}}
        after: {when: steps.before == !steps.wanted, method: GET, path: *rule, poll: {until: response.json.isEnabled == steps.wanted, every: 1s, timeout: 30s}}
    output: &was_inactive {was_inactive: "${steps.before != true}"}

  identity.enable_access:
    steps: {wanted: {result: true}, <<: *switch_rule}
    output: *was_inactive

read_back:
  identity.disable_access:
    steps: {quoted: *quoted, owners: *owners, several: *several, user: *owner, enabled: *rule_enabled}
    output: {state: '${steps.enabled == null ? "gone" : steps.enabled ? "absent" : "in_force"}'}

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
    exchanges: [&listed {request: {method: GET}, response: *users}, *read, {request: {method: PATCH}, response: {status: 404}}, {request: {method: GET}, response: {status: 403}}]
    output: {detail: "1 of the first 1 mailboxes can be read, and a change was not forbidden. The audit log cannot be searched; turn auditing on, and grant AuditLogsQuery.Read.All"}
  the application may only read:
    action: preflight
    exchanges: [*listed, *read, {request: {method: PATCH}, response: {status: 403}}]
    error: {code: denied, message: Mail.ReadWrite}
  a rule is made, and mail is read and sent:
    action: identity.activity
    with: &her_day {user: ann.lee@corp.example, since: "2025-12-31T00:00:00Z", until: "2026-01-01T00:00:00Z"}
    exchanges:
      - &her {request: {method: GET, path: /v1.0/users}, response: {json: {value: [*ann]}}}
      - &nothing {request: {method: GET}, response: {json: {value: []}}}
      - &started {request: {method: POST, json: {userPrincipalNameFilters: [a@corp.example]}}, response: {status: 201, json: {id: q1}}}
      - {request: {method: GET}, response: {json: {status: running}}}
      - &succeeded {request: {method: GET}, response: {json: {status: succeeded}}}
      - request: {method: GET, path: /v1.0/security/auditLog/queries/q1/records}
        response:
          json:
            value:
              - &audited
                id: r1
                createdDateTime: "2025-12-31T10:00:00Z"
                userPrincipalName: A@corp.example
                operation: New-InboxRule
                auditData: {ClientIP: "203.0.113.9:5000", SessionId: s1, Parameters: [{Name: Name, Value: ..}, {Name: ForwardTo, Value: x@bad.example}]}
              - {<<: *audited, auditData: {Parameters: [{Name: Name, Value: Leave}, {Name: ForwardTo, Value: b@corp.example}]}}
              - {<<: *audited, operation: MailItemsAccessed, auditData: {ClientIPAddress: 20.190.160.1, Folders: [{Path: \Inbox}]}}
              - {<<: *audited, operation: Send, auditData: {ClientIP: "[2001:db8::9]:5000", Item: {Subject: Invoice}}}
    output:
      user: a@corp.example
      gaps: []
      records:
        - {kind: added, address: 203.0.113.9, session: s1, access: {kind: mail_rule, name: .., is_dangerous: true}}
        - {access: {is_dangerous: false}}
        - {kind: read, address: null}
        - {kind: sent, address: "2001:db8::9", text: sent the mail "Invoice"}
  an earlier search is joined:
    action: identity.activity
    with: *her_day
    exchanges:
      - *her
      - request: {method: GET}
        response: {json: {value: [{id: q0, displayName: Cordon 3af3a7ea496319ee945f40ea, status: running, filterStartDateTime: "2025-12-30T23:50:00Z", filterEndDateTime: "2025-12-31T23:50:00Z"}]}}
      - *succeeded
      - *nothing
    output: {delay_ms: 6000000, gaps: []}
  a search that has ended is used again, and its records have other forms:
    action: identity.activity
    with: *her_day
    exchanges:
      - *her
      - request: {method: GET}
        response: {json: {value: [{id: q0, displayName: Cordon 3af3a7ea496319ee945f40ea, status: succeeded, filterStartDateTime: "2025-12-31T00:00:00Z", filterEndDateTime: "2026-01-01T00:00:00Z"}]}}
      - *succeeded
      - request: {method: GET}
        response:
          json:
            value:
              - {<<: *audited, operation: Set-Mailbox, auditData: {dynamicProperties: {Parameters: [{Name: ForwardingSmtpAddress, Value: "smtp:x@bad.example"}]}}}
              - {<<: *audited, operation: Add-MailboxPermission, auditData: {Parameters: [{Name: Identity, Value: host/corp.example/chief}, {Name: User, Value: host/corp.example/b}]}}
              - {<<: *audited, operation: Set-CASMailbox, auditData: {Parameters: [{Name: Identity, Value: chief}]}}
              - {<<: *audited, operation: Set-Mailbox, auditData: {properties: {}}}
    output:
      records:
        - {kind: added, access: {id: mailbox-forwarding, is_dangerous: true}}
        - {kind: added, text: opened the mailbox "chief" to "b"}
        - {kind: changed, text: ran Set-CASMailbox on "chief"}
        - {kind: changed}
      gaps: [{code: unsupported}]
  a search has no result:
    action: identity.activity
    with: *her_day
    exchanges: [*her, *nothing, *started, {request: {method: GET}, response: {json: {status: failed}}}]
    output: {gaps: [{code: pending}]}
  a search that has failed is not started again for the same time:
    action: identity.activity
    with: *her_day
    exchanges:
      - *her
      - request: {method: GET}
        response: {json: {value: [{id: q0, displayName: Cordon 3af3a7ea496319ee945f40ea, status: failed, filterStartDateTime: "2025-12-31T00:00:00Z", filterEndDateTime: "2026-01-01T00:00:00Z"}]}}
      - {request: {method: GET}, response: {json: {status: failed}}}
    output: {gaps: [{code: pending}]}
  the audit log may not be searched:
    action: identity.activity
    with: *her_day
    exchanges: [*her, {request: {method: GET}, response: {status: 403}}, {request: {method: POST}, response: {status: 403}}]
    output: {user: a@corp.example, gaps: [{code: denied}]}
  active rules are listed:
    action: identity.list_access
    with: {user: a@corp.example}
    exchanges:
      - *her
      - request: {method: GET}
        response: {json: {value: [{id: AQ1=, displayName: .., isEnabled: true, actions: {forwardTo: [{emailAddress: {address: x@bad.example}}]}}, {id: AQ2=, isEnabled: false}]}}
    output: {access: [{id: AQ1=, removal: disable, is_dangerous: true}, &by_hand {removal: manual}, *by_hand, *by_hand], is_disabled: null}
  a rule is turned off:
    action: identity.disable_access
    with: &her_rule {user: a@corp.example, kind: mail_rule, id: AQ1=}
    exchanges:
      - *her
      - &rule_on {request: {method: GET}, response: {json: {isEnabled: true}}}
      - {request: {method: PATCH, json: {isEnabled: false}}, response: {json: {}}}
      - &rule_off {request: {method: GET}, response: {json: {isEnabled: false}}}
    output: {was_inactive: false}
  a rule is gone already: {action: identity.disable_access, with: *her_rule, exchanges: [*her, {request: {method: GET}, response: {status: 404}}], output: {was_inactive: true}}
  a rule is turned on:
    action: identity.enable_access
    with: *her_rule
    exchanges: [*her, *rule_off, {request: {method: PATCH, json: {isEnabled: true}}, response: {json: {}}}, *rule_on]
  somebody has turned a rule on: {action: read_back/identity.disable_access, with: *her_rule, exchanges: [*her, *rule_on], output: {state: absent}}
