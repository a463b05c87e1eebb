# Application permissions: User.Read.All, User.RevokeSessions.All, User.EnableDisableAccount.All.
# To disable an admin, the application also needs the directory role Privileged Authentication Administrator.
# docs/reference/integration-library.md has the permissions for logs, alerts and an account's access.
# A revocation can take minutes to spread, and access tokens stay valid until they expire.
integration: entra-id
summary: Sessions, accounts, factors, consents, logs and risk detections of Microsoft Entra ID
tried_against: No real server. The examples are model-written after Graph's pages and SDK, and public samples of the logs.
connection:
  url: {about: the address of the API, default: "https://graph.microsoft.com"}
  oauth.token_url: {about: "the token endpoint, as https://login.microsoftonline.com/TENANT/oauth2/v2.0/token"}
  oauth.client_id: {about: the id of the client}
  oauth.client_secret_file: {about: its secret}
  oauth.scope: {about: the scope, default: "https://graph.microsoft.com/.default"}
settings:
  domain: {about: appended to a user name that has no `@` and is no object id, optional: true}
error_message: "${response.json.error.code}: ${response.json.error.message}"
errors: [{when: "response.status < 300 && has(response.json.error)", code: refused}]

preflight:
  steps:
    users: {method: GET, path: /v1.0/users, query: {$top: 1, $select: id}, result: "${response.json.value}"}
    sessions:  # There is no such user, so only a missing permission gives 403.
      method: POST
      path: /v1.0/users/ffffffff-ffff-ffff-ffff-ffffffffffff/revokeSignInSessions
      headers: {Content-Type: application/json}
      accept: &no_such_user response.status in [400, 404]
      errors: [{when: response.status == 403, code: denied, message: sessions may not be revoked; grant User.RevokeSessions.All}]
    accounts:
      method: PATCH
      path: /v1.0/users/ffffffff-ffff-ffff-ffff-ffffffffffff
      json: {accountEnabled: true}
      accept: *no_such_user
      errors: [{when: response.status == 403, code: denied, message: accounts may not be disabled; grant User.EnableDisableAccount.All}]
    holders:  # The applications that are Privileged Authentication or Global Administrator. Graph does not say which one is calling.
      foreach: {in: '["7be44c8a-adaf-4e2a-84d6-ab2649e08a13", "62e90394-69f5-4237-9190-012177145e10"]', as: role}
      method: GET
      path: /v1.0/roleManagement/directory/roleAssignments
      query: {$filter: "roleDefinitionId eq '${role}'", $expand: principal}
      accept: &not_shown response.status in [400, 403, 404]
      result: >-
        ${response.status != 200 ? [null] : response.json.value.filter(r, coalesce(r.principal["@odata.type"]) == "#microsoft.graph.servicePrincipal")
          .map(r, coalesce(r.principal.displayName, r.principalId).truncate(40))}
    log: {method: GET, path: /v1.0/auditLogs/directoryAudits, query: {$top: 1}, accept: *not_shown, result: "${response.status == 200 && size(response.json.value) >= 0}"}
  output:
    detail: >-
      users can be read, and a change was not forbidden. To disable admins, the application needs the directory role Privileged Authentication Administrator,
      ${[steps.holders.flatten().distinct()].map(holders, null in holders ? "which was not checked; grant Directory.Read.All"
        : size(holders) == 0 ? "which it lacks" : "which only these have: " + holders.take(5).join(", "))[0]}${steps.log ? "" : ". The logs cannot be read; grant AuditLog.Read.All"}

alerts:
  risk_detections:  # The id has the level and the state, so a risk that rises or is confirmed is seen again.
    mapping: entra-id
    overlap: 1h
    steps:
      detections:
        method: GET
        path: /v1.0/identityProtection/riskDetections
        query: {$top: 500, $filter: "lastUpdatedDateTime ge ${with.since} and lastUpdatedDateTime le ${with.until}"}
        pages: &pages {while: 'response.status == 200 && "@odata.nextLink" in response.json', url: '${response.json["@odata.nextLink"]}', after: 1s}
        result: '${response.json.value.map(d, {"id": d.id + " " + coalesce(d.riskLevel, "") + " " + coalesce(d.riskState, ""), "record": d})}'
    output: {alerts: "${steps.detections}"}

actions:
  identity.revoke_sessions:
    steps:
      name: &name
        result:
          is_id: ${with.user.matches("^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$")}
          domain: ${with.user.lowerAscii().extract("^([^\\\\@]+)\\\\")}
          short: >-
            ${with.user.contains("@") ? null : with.user.extract("([^\\\\]*)$").replace("'", "''")}
          address: >-
            ${(with.user.contains("@") || !has(settings.domain) ? with.user : with.user + "@" + settings.domain).replace("'", "''")}
      users: &users  # The name in Active Directory needs an advanced query, whose index lags. Other names do without.
        method: GET
        path: /v1.0/users
        headers: {ConsistencyLevel: '${steps.name.is_id || !has(steps.name.short) ? null : "eventual"}'}
        query:
          $select: id,accountEnabled,userPrincipalName,onPremisesSyncEnabled,onPremisesDomainName
          $count: '${steps.name.is_id || !has(steps.name.short) ? null : true}'
          $filter: >-
            ${steps.name.is_id ? "id eq '" + with.user + "'"
            : ((has(steps.name.domain) ? [] : ["userPrincipalName eq '" + steps.name.address + "'", "mail eq '" + steps.name.address + "'",
                "proxyAddresses/any(a:a eq 'smtp:" + steps.name.address + "')"])
              + (has(steps.name.short) ? ["onPremisesSamAccountName eq '" + steps.name.short + "'"] : [])).join(" or ")}
        # A sign-in name wins over another user's address.
        result: >-
          ${response.json.value.exists(u, coalesce(u.userPrincipalName, "").lowerAscii() == with.user.lowerAscii())
          ? response.json.value.filter(u, u.userPrincipalName.lowerAscii() == with.user.lowerAscii())
          : response.json.value.filter(u, !has(steps.name.domain)
            || (coalesce(u.onPremisesDomainName, "").lowerAscii() + ".").startsWith(steps.name.domain + "."))}
      none: &none {when: size(steps.users) == 0, fail: {code: not_found, message: "no user has the name or address ${with.user}"}}
      several: &several
        when: size(coalesce(steps.users, [])) > 1
        fail:
          code: ambiguous
          message: 'several users have this name; give an id: ${steps.users.map(u, u.id + " (" + u.userPrincipalName + ")").join(", ")}'
      user: &user {result: "${coalesce(steps.users[0])}"}
      external:
        when: steps.user.userPrincipalName.contains("#EXT#")
        fail: {code: unsupported, message: the sessions of an external user belong to another tenant; use `account.disable`}
      revoke:
        method: POST
        path: /v1.0/users/${steps.user.id}/revokeSignInSessions
        headers: {Content-Type: application/json}  # Graph asks for it, although there is no body.
        errors: [{when: response.status == 200 && !response.json.value, code: refused}]
    output: {user: "${with.user}", user_id: "${steps.user.id}"}

  account.disable:
    steps:
      name: *name
      users: *users
      none: *none
      several: *several
      user: *user
      synchronized:
        when: steps.user.accountEnabled && coalesce(steps.user.onPremisesSyncEnabled, false)
        fail: {code: unsupported, message: a synchronization would enable the account again; disable it in Active Directory}
      write:  # A read can be stale, so the write does not depend on it.
        method: PATCH
        path: /v1.0/users/${steps.user.id}
        json: {accountEnabled: false}
        errors: &needs_role
          - when: response.status == 403
            code: denied
            message: >-
              Entra ID has forbidden this change. If the user is an admin, give the connection's application the directory role
              Privileged Authentication Administrator. Otherwise, check the application's permissions
    output: {user: "${with.user}", user_id: "${steps.user.id}", disabled: true, was_disabled: "${!steps.user.accountEnabled}"}

  account.enable:
    steps:
      name: *name
      users: *users
      none: *none
      several: *several
      user: *user
      write: {method: PATCH, path: "/v1.0/users/${steps.user.id}", json: {accountEnabled: true}, errors: *needs_role}
    output: {user: "${with.user}", user_id: "${steps.user.id}", enabled: true, was_disabled: "${!steps.user.accountEnabled}"}

  identity.activity:
    calls_per_day: 10800  # The logs allow five requests in ten seconds, and a call makes four.
    steps:
      name: {<<: *name, when: has(with.user) && !has(with.key)}
      users: {<<: *users, when: steps.name != null}
      several: *several
      user: *user
      subject:
        result: >-
          ${steps.user != null ? "userId eq '" + steps.user.id + "'" : has(with.user) || has(with.key) ? null
          : !has(with.session) ? "ipAddress eq '" + with.address.replace("'", "''") + "'" : with.session.matches("^[0-9a-f-]{36}$") ? "sessionId eq '" + with.session + "'" : null}
      age: {result: "${(call.now_ms - unixMillis(with.since)) / 86400000}"}  # In whole days.
      microsoft:  # Microsoft's own services ask for tokens from these networks.
        result: [20.20.32.0/19, 20.190.128.0/18, 20.231.128.0/19, 40.96.0.0/13, 40.104.0.0/15, 40.126.0.0/18, 52.96.0.0/12, "2603:1000::/24", "2a01:111::/32"]
      after_password:  # These codes ask for a second factor, report its failure, or come from Conditional Access or an expired password.
        result: [50055, 50072, 50074, 50076, 50079, 50158, 53000, 53001, 53003, 53004, 500121, 530032]
      sign_ins:  # Only the beta API has sessions, networks and the use of tokens.
        foreach: {in: 'steps.subject == null ? [] : ["interactiveUser", "nonInteractiveUser"]', as: category}
        method: GET
        path: /beta/auditLogs/signIns
        query:
          $top: 500
          $filter: ${steps.subject} and createdDateTime ge ${with.since} and createdDateTime le ${with.until} and signInEventTypes/any(t:t eq '${category}')
        accept: response.status == 403 || response.status == 400 && has(with.session)
        pages: {<<: *pages, while: 'response.status == 200 && "@odata.nextLink" in response.json && pages.count < (category == "interactiveUser" ? 3 : 20)'}
        result:
          - status: ${response.status}
            has_more: &has_more ${response.status == 200 && "@odata.nextLink" in response.json}
            # Tokens are refreshed all day, so a page keeps only the first and the last use for each session and address.
            # The code 50140 is the question whether to stay signed in, which follows a successful sign-in.
            found: >-
              ${[(response.status != 200 ? [] : response.json.value).map(e, {"e": e, "group": category == "interactiveUser" ? e.id
                : toJson([coalesce(e.userId), coalesce(e.ipAddress), coalesce(e.sessionId), e.status.errorCode == 0, coalesce(e.riskState)])})]
              .map(all, all.map(r, r.group).distinct().map(group, all.filter(r, r.group == group)).map(same, size(same) == 1 ? [same[0].e] : [same[0].e, same[size(same) - 1].e]))[0].flatten()
              .map(e, e.merge({"is_password_right": category == "interactiveUser" && !(e.status.errorCode in [0, 50140])
                && (size(coalesce(e.authenticationDetails, [])) == 0 ? e.status.errorCode in steps.after_password
                  : e.authenticationDetails.exists(d, coalesce(d.authenticationMethod, "").matches("^Password\\b") && coalesce(d.succeeded, false)))}))
              .map(e, {"correlation": coalesce(e.correlationId), "record": {
                "proof": e.is_password_right ? "password" : null,
                "id": e.id, "time": e.createdDateTime, "user": coalesce(steps.user.userPrincipalName, e.userPrincipalName, e.userId).lowerAscii().truncate(200),
                "kind": !(e.status.errorCode in [0, 50140]) ? "refused"
                  : category == "interactiveUser" && !(size(coalesce(e.authenticationDetails, [])) > 0 && e.authenticationDetails.all(d, coalesce(d.authenticationMethod) == "Previously satisfied")) ? "sign_in" : "other",
                "text": (e.is_password_right ? "gave the right password, and " : "") + (!(e.status.errorCode in [0, 50140]) ? "was refused with the code " + string(e.status.errorCode) + " at " : category == "interactiveUser" ? "signed in to " : "used a token of ")
                  + coalesce(e.appDisplayName, "an application").truncate(100),
                "address": [canonical("ip", coalesce(e.ipAddress, ""))].map(ip, ip == null || category != "interactiveUser" && steps.microsoft.exists(net, net.containsIP(ip)) ? null : ip)[0],
                "network": coalesce(e.autonomousSystemNumber, 0) == 0 ? null : string(e.autonomousSystemNumber),
                "device": coalesce(e.deviceDetail.deviceId, "").extract("^[\\w-]+$"), "session": coalesce(e.sessionId, "").extract("^.*[^0-].*$"),
                "risk": coalesce(e.riskState) == "confirmedCompromised" ? "stolen" : coalesce(e.riskState) in ["confirmedSafe", "dismissed"] ? null
                  : [coalesce(e.riskLevelDuringSignIn), coalesce(e.riskLevelAggregated)].exists(level, level in ["medium", "high"] || level == "hidden" && coalesce(e.riskState) == "atRisk") ? "risky" : null}})}
      signed: {result: "${steps.sign_ins.flatten().map(page, page.found).flatten().take(3001)}"}
      addresses: {result: '${steps.signed.map(s, s.record.kind != "refused", s.record.address).distinct()}'}
      lacks_sign_ins: {result: '${steps.sign_ins.flatten().exists(page, page.status == 403)}'}
      types:  # `prefix` and the changed property `field` make the id that identity.list_access gives.
        result:
          User registered security info: {kind: added, text: added a factor, access: factor}
          Admin registered security info: {kind: added, text: added a factor, access: factor}
          Register device: {kind: added, text: registered a device, access: device}
          Consent to application: {kind: added, text: consented to an application, access: consent}
          Add member to role: {kind: added, text: granted a role, access: role, prefix: role/, field: Role.TemplateId, is_dangerous: true}
          Add eligible member to role: {kind: added, text: made an account eligible for a role, access: role, id: eligible-roles, is_dangerous: true}
          Add member to group: {kind: added, text: added a member to a group, access: role, prefix: group/, field: Group.ObjectID}
          Add service principal credentials: &credential {kind: added, text: changed the credentials of an application, access: key, id: application-credentials}
          Update application – Certificates and secrets management: *credential
          Add user: {kind: added, text: created an account, access: account}
          Change user password: &password {kind: password_changed, text: changed the password}
          Change password (self-service): *password
          Reset user password: *password
          Reset password (self-service): *password
          Reset password (by admin): *password
      audits:  # Graph refuses a start before its retention, which is seven days without a licence.
        foreach:
          as: subject
          in: >-
            steps.user == null ? [] : ["initiatedBy/user/id eq '" + steps.user.id + "'", "targetResources/any(t:t/id eq '" + steps.user.id + "')"]
        method: GET
        path: /v1.0/auditLogs/directoryAudits
        query: {$top: 200, $filter: '${subject}${steps.age < 6 ? " and activityDateTime ge " + with.since : ""} and activityDateTime le ${with.until}'}
        accept: response.status == 403
        pages: {<<: *pages, while: 'response.status == 200 && "@odata.nextLink" in response.json && pages.count < 5'}
        result:
          - status: ${response.status}
            has_more: *has_more
            # This log often has the address of a portal's server. An address counts only if the account has signed in from it,
            # or if its sign-ins may not be read and the address is not Microsoft's.
            records: >-
              ${(response.status != 200 ? [] : response.json.value).filter(e, timestamp(e.activityDateTime) >= timestamp(with.since))
              .map(e, {"e": e, "type": e.result != "success" ? {"kind": "refused", "text": "failed at " + toJson(e.activityDisplayName)} : coalesce(steps.types[e.activityDisplayName.trim()], {}),
                "user": coalesce(e.initiatedBy.user.id) == steps.user.id ? steps.user.userPrincipalName.lowerAscii()
                  : coalesce(e.initiatedBy.user.userPrincipalName, "application/" + coalesce(e.initiatedBy.app.displayName, "unknown")).lowerAscii().truncate(200),
                "target": coalesce(coalesce(e.targetResources, []).map(t, has(t.userPrincipalName), t.userPrincipalName.lowerAscii().truncate(200))[0]),
                "ip": canonical("ip", coalesce(e.initiatedBy.user.ipAddress, "")),
                "changes": coalesce(e.targetResources, []).map(t, coalesce(t.modifiedProperties, [])).flatten().map(p, has(p.newValue), {"name": coalesce(p.displayName), "value": p.newValue.replace("\"", "")})})
              .map(r, r.merge({
                "is_for_all": r.changes.exists(p, p.name == "ConsentContext.OnBehalfOfAll" && p.value == "True"),
                "sign_in": coalesce(r.type.access) in ["consent", "factor"] && has(r.e.correlationId) ? coalesce(steps.signed.take(1500).filter(s, s.correlation == r.e.correlationId)[0].record) : null}))
              .map(r, {
                "id": r.e.id, "time": r.e.activityDateTime, "kind": coalesce(r.type.kind, "changed"), "user": r.user, "target": r.target == r.user ? null : r.target,
                "text": (coalesce(r.type.text, "caused " + toJson(r.e.activityDisplayName)) + [coalesce(r.type.access) == "factor" ? coalesce(r.e.resultReason, "")
                  : coalesce(r.changes.filter(p, p.name in ["Role.DisplayName", "Group.DisplayName"])[0].value,
                    has(r.type.text) ? coalesce(r.e.targetResources[0].displayName, "") : (r.changes.map(p, p.name in ["Application.DisplayName", "ServicePrincipal.DisplayName"], p.value)
                      + coalesce(r.e.targetResources, []).map(t, !has(t.userPrincipalName), coalesce(t.displayName, t.id, ""))).filter(name, name != "").distinct().join(", "))].map(t, t == "" ? "" : " (" + t + ")")[0]).truncate(200),
                "address": coalesce(r.sign_in.address, r.ip in steps.addresses || steps.lacks_sign_ins && r.ip != null && !steps.microsoft.exists(net, net.containsIP(r.ip)) ? r.ip : null),
                "session": coalesce(r.sign_in.session),
                "access": !has(r.type.access) ? null : {"kind": r.type.access,
                  "id": r.is_for_all ? "tenant-consents" : !has(r.type.field) ? coalesce(r.type.id) : r.target == null ? "roles-of-others"
                    : coalesce(r.changes.map(p, p.name == r.type.field && p.value != "", r.type.prefix + p.value)[0]),
                  "name": r.type.access == "consent" && !r.is_for_all ? "application " + r.e.targetResources[0].id : null,
                  "is_dangerous": has(r.type.is_dangerous) || r.changes.exists(p, p.name == "ConsentAction.Permissions" && p.value.matches("\\b(Mail|MailboxSettings|EWS|IMAP|POP|SMTP)[.]"))}})}
      gaps:
        result:
          - when: ${steps.lacks_sign_ins}
            gap: {code: denied, text: "Entra ID's sign-ins were not read. They need the licence P1 or P2, and the permissions AuditLog.Read.All and Directory.Read.All."}
          - when: ${steps.sign_ins.flatten().exists(page, page.status == 400)}
            gap: {code: unsupported, text: Entra ID did not search its sign-ins by session. Ask about the account instead.}
          - when: ${steps.audits.flatten().exists(page, page.status == 403)}
            gap: {code: denied, text: "Entra ID's audit log was not read. Grant the connection AuditLog.Read.All."}
          - when: ${steps.subject != null && steps.age > 30}
            gap: {code: retention, text: Entra ID keeps its logs for 30 days. Look for older activity in your own copy of the logs.}
    output:
      records: ${steps.signed.take(3000).map(s, s.record) + steps.audits.flatten().map(page, page.records).flatten().distinct()}
      truncated: ${size(steps.signed) > 3000 || (steps.sign_ins + steps.audits).exists(log, log.all(page, page.has_more))}
      user: &canonical "${steps.user == null ? null : steps.user.userPrincipalName.lowerAscii()}"
      delay_ms: 900000
      gaps: ${steps.gaps.map(g, g.when, g.gap)}

  identity.list_access:
    steps:
      name: *name
      users: *users
      several: *several
      user: *user
      methods: &methods {result: [email, fido2, microsoftAuthenticator, phone, platformCredential, softwareOath, temporaryAccessPass, windowsHelloForBusiness]}
      factors:
        <<: &list {when: steps.user != null, method: GET, accept: response.status == 403, pages: *pages}
        path: /v1.0/users/${steps.user.id}/authentication/methods
        result: >-
          ${response.status == 403 ? [{"denied": "factors", "needs": "UserAuthenticationMethod.ReadWrite.All"}]
          : response.json.value.map(m, m.merge({"method": m["@odata.type"].extract("(\\w+?)(?:AuthenticationMethod)?$")})).filter(m, m.method != "password").map(m, {
            "kind": "factor", "id": m.method + "/" + m.id, "name": (m.method + " " + coalesce(m.displayName, m.phoneNumber, m.emailAddress, "")).trim().truncate(200),
            "created": coalesce(m.createdDateTime), "removal": m.method in steps.methods ? "delete" : "manual"})}
      grants:
        <<: *list
        path: /v1.0/users/${steps.user.id}/oauth2PermissionGrants
        result: '${response.status == 403 ? [{"denied": "consents", "needs": "Directory.Read.All"}] : response.json.value.filter(g, g.consentType == "Principal")}'
      consents:  # The id has all that an undo needs: CLIENT/RESOURCE=SCOPE,SCOPE/RESOURCE=...
        when: steps.user != null
        result: >-
          ${steps.grants.filter(g, has(g.denied)) + steps.grants.map(g, has(g.clientId), g.clientId).distinct().map(client,
            [client + steps.grants.map(g, coalesce(g.clientId) == client, "/" + g.resourceId + "=" + coalesce(g.scope, "").trim().replace(" ", ",").replace("/", "%2F")).sort().join("")].map(id, {
              "kind": "consent", "id": size(id) <= 800 ? id : client, "name": "application " + client, "removal": size(id) <= 800 ? "disable" : "delete",
              "is_dangerous": id.matches("\\b(Mail|MailboxSettings|EWS|IMAP|POP|SMTP)[.]")})[0])}
      roles:
        <<: *list
        path: &assignments /v1.0/roleManagement/directory/roleAssignments
        query: {$filter: "principalId eq '${steps.user.id}'", $expand: roleDefinition}
        result: >-
          ${response.status == 403 ? [{"denied": "roles", "needs": "Directory.Read.All"}] : response.json.value.map(r, {
            "kind": "role", "id": r.directoryScopeId == "/" ? "role/" + r.roleDefinitionId : r.id, "name": coalesce(r.roleDefinition.displayName),
            "removal": r.directoryScopeId == "/" ? "disable" : "manual", "is_dangerous": true})}
      groups:  # Graph cannot change groups that are synchronized, dynamic or Exchange's.
        <<: *list
        path: /v1.0/users/${steps.user.id}/memberOf
        query: {$top: 999}
        result: >-
          ${response.status == 403 ? [{"denied": "groups", "needs": "Directory.Read.All"}] : response.json.value.filter(g, g["@odata.type"] == "#microsoft.graph.group").map(g, {
            "kind": "role", "id": "group/" + g.id, "name": coalesce(g.displayName), "removal": coalesce(g.onPremisesSyncEnabled, false) || has(g.membershipRule)
              || coalesce(g.mailEnabled, false) && !("Unified" in coalesce(g.groupTypes, [])) ? "manual" : "disable"})}
      devices:  # An application may disable only Windows devices.
        <<: *list
        path: /v1.0/users/${steps.user.id}/registeredDevices
        result: >-
          ${response.status == 403 ? [{"denied": "devices", "needs": "Directory.Read.All"}] : response.json.value.filter(d, coalesce(d.accountEnabled, true)).map(d, {
            "kind": "device", "id": d.id, "name": coalesce(d.displayName), "created": coalesce(d.registrationDateTime), "removal": coalesce(d.operatingSystem) == "Windows" ? "disable" : "manual"})}
      unseen:  # These are not read. They are always listed, so that an addition in the log does not count as gone.
        when: steps.user != null
        result:
          - {kind: consent, id: tenant-consents, name: "consents for all users, if any", removal: manual}
          - {kind: key, id: application-credentials, name: "credentials of applications, if any", removal: manual}
          - {kind: role, id: eligible-roles, name: "eligible roles, if any", removal: manual}
          - {kind: role, id: roles-of-others, name: "roles given to applications or groups, if any", removal: manual}
      all: {result: "${steps.user == null ? [] : steps.factors + steps.consents + steps.roles + steps.groups + steps.devices + steps.unseen}"}
    output:
      access: ${steps.all.filter(a, has(a.id))}
      truncated: false
      user: *canonical
      is_disabled: "${steps.user == null || steps.user.accountEnabled && coalesce(steps.user.onPremisesSyncEnabled, false) ? null : !steps.user.accountEnabled}"
      gaps: >-
        ${steps.all.map(a, has(a.denied), {"code": "denied", "text": "The account's " + a.denied + " at Entra ID were not listed. Grant the connection " + a.needs + "."})}

  identity.disable_access:
    steps:
      wanted: {result: false}
      <<: &switch
        entry: &entry
          result:
            type: '${with.kind == "device" || with.kind == "consent" && with.id.matches("^[\\w-]+(/[\\w-]+=[^/]*)+$") ? with.kind : with.kind == "role" ? with.id.extract("^(role|group)/[\\w-]+$") : null}'
            id: ${with.id.extract("^(?:role/|group/)?([\\w-]*)")}
        supported: {when: steps.entry.type == null, fail: &unsupported {code: unsupported, message: "this action does not take this ${with.kind}; identity.list_access says how to remove each entry"}}
        name: *name
        users: *users
        none: *none
        several: *several
        user: *user
        grants: &grants
          when: steps.user != null && steps.entry.type == "consent"
          method: GET
          path: /v1.0/oauth2PermissionGrants
          query: {$filter: "clientId eq '${steps.entry.id}' and principalId eq '${steps.user.id}'"}
          result: ${response.json.value.filter(g, g.clientId == steps.entry.id && g.principalId == steps.user.id)}
        roles: &roles
          when: steps.user != null && steps.entry.type == "role"
          method: GET
          path: *assignments
          query: {$filter: "principalId eq '${steps.user.id}' and roleDefinitionId eq '${steps.entry.id}'"}
          result: ${response.json.value.filter(r, r.roleDefinitionId == steps.entry.id && r.directoryScopeId == "/")}
        member: &member
          when: steps.user != null && steps.entry.type == "group"
          method: GET
          path: /v1.0/groups/${steps.entry.id}/members/${steps.user.id}/graph.user
          accept: &missing response.status == 404
          result: ${response.status == 200}
        owned:
          when: steps.entry.type == "device"
          method: GET
          path: /v1.0/users/${steps.user.id}/registeredDevices
          pages: *pages
          result: ${response.json.value.map(d, d.id)}
        device: &device
          when: steps.entry.type == "device"
          method: GET
          path: /v1.0/devices/${with.id}
          accept: *missing
          result: ${response.status == 200 && response.json.accountEnabled}
        foreign: {when: steps.device == true && !(with.id in steps.owned), fail: {code: parameters, message: the device is not registered to this user}}
        active: &active {result: "${coalesce(steps.member, steps.device, size(coalesce(steps.grants, steps.roles, [])) > 0)}"}
        revoke: &revoke_grants {when: "!steps.wanted", foreach: {in: "coalesce(steps.grants, [])", as: grant}, method: DELETE, path: "/v1.0/oauth2PermissionGrants/${grant.id}", accept: *missing}
        consent:
          when: steps.wanted && steps.grants != null
          foreach: {in: 'with.id.split("/").map(part, part.contains("="), part.split("=")).filter(part, steps.grants.all(g, g.resourceId != part[0]))', as: grant}
          method: POST
          path: /v1.0/oauth2PermissionGrants
          json: {clientId: "${steps.entry.id}", consentType: Principal, principalId: "${steps.user.id}", resourceId: "${grant[0]}", scope: '${grant[1].replace(",", " ").replace("%2F", "/")}'}
        unassign: {when: "!steps.wanted", foreach: {in: "coalesce(steps.roles, [])", as: role}, method: DELETE, path: "/v1.0/roleManagement/directory/roleAssignments/${role.id}", accept: *missing}
        assign:
          when: steps.wanted && steps.roles == []
          method: POST
          path: *assignments
          json: {principalId: "${steps.user.id}", roleDefinitionId: "${steps.entry.id}", directoryScopeId: /}
        leave: {when: "!steps.wanted && steps.member == true", method: DELETE, path: "/v1.0/groups/${steps.entry.id}/members/${steps.user.id}/$ref", accept: *missing}
        join:
          when: steps.wanted && steps.member == false
          method: POST
          path: /v1.0/groups/${steps.entry.id}/members/$ref
          json: {"@odata.id": "${call.origin}/v1.0/directoryObjects/${steps.user.id}"}
        switch: {when: steps.device == !steps.wanted, method: PATCH, path: "/v1.0/devices/${with.id}", json: {accountEnabled: "${steps.wanted}"}}
        grants_shown: &grants_shown {<<: *grants, poll: {<<: &soon {every: 2s, timeout: 1m}, until: "response.json.value.exists(g, g.clientId == steps.entry.id) == steps.wanted"}}
        roles_shown: {<<: *roles, poll: {<<: *soon, until: 'response.json.value.exists(r, r.roleDefinitionId == steps.entry.id && r.directoryScopeId == "/") == steps.wanted'}}
        member_shown: {<<: *member, poll: {<<: *soon, until: (response.status == 200) == steps.wanted}}
        device_shown: {<<: *device, poll: {<<: *soon, until: (response.status == 200 && response.json.accountEnabled) == steps.wanted}}
    output: {was_inactive: "${!steps.active}"}

  identity.enable_access:
    warning: a role comes back without the end that Privileged Identity Management may have given it
    steps: {wanted: {result: true}, <<: *switch}
    output: {was_inactive: "${!steps.active}"}

  identity.delete_access:
    steps:
      wanted: {result: false}
      methods: *methods
      entry: {result: {type: "${with.kind}", id: '${with.id.extract("^[\\w-]*")}'}}
      supported: {when: '!(with.kind == "consent" || with.kind == "factor" && steps.entry.id in steps.methods && with.id.contains("/"))', fail: *unsupported}
      name: *name
      users: *users
      none: *none
      several: *several
      user: *user
      grants: *grants
      revoke: *revoke_grants
      grants_shown: *grants_shown
      factor: &factor
        when: with.kind == "factor"
        method: GET
        path: /v1.0/users/${steps.user.id}/authentication/${steps.entry.id}Methods/${with.id.extract("/(.*)")}
        accept: *missing
        result: ${response.status != 404}
      delete: {<<: *factor, when: steps.factor == true, method: DELETE, errors: *needs_role}
      deleted: {<<: *factor, when: steps.factor == true, poll: {<<: *soon, until: *missing}}
    output: {was_inactive: "${steps.factor == false || steps.grants == []}"}

read_back:
  account.disable:
    steps: {name: *name, users: *users, several: *several, user: *user}
    output: {state: '${steps.user == null ? "gone" : steps.user.accountEnabled ? "absent" : "in_force"}'}
  identity.disable_access:
    steps: {entry: *entry, name: *name, users: *users, several: *several, user: *user, grants: *grants, roles: *roles, member: *member, device: *device, active: *active}
    output: {state: '${steps.user == null ? "gone" : steps.active ? "absent" : "in_force"}'}

examples:
  sessions are revoked:
    action: identity.revoke_sessions
    settings: {domain: corp.example}
    with: {user: alice}
    exchanges:
      - &alice
        request: {method: GET, path: /v1.0/users}
        response: &one {json: {value: [&first {id: e4774cdd-a079-4f86-814e-8b9140bb6db4, accountEnabled: true, userPrincipalName: alice@corp.example, onPremisesSyncEnabled: null}]}}
      - &revoke
        request: {method: POST, path: /v1.0/users/e4774cdd-a079-4f86-814e-8b9140bb6db4/revokeSignInSessions, headers: {Content-Type: application/json}}
        response: {json: {value: true}}
    output: {user: alice, user_id: e4774cdd-a079-4f86-814e-8b9140bb6db4}
  an account is disabled:
    action: account.disable
    with: {user: alice@corp.example}
    exchanges: [*alice, {request: {method: PATCH, path: /v1.0/users/e4774cdd-a079-4f86-814e-8b9140bb6db4, json: {accountEnabled: false}}, response: {status: 204}}]
    output: {disabled: true, was_disabled: false}
  a synchronized account:
    action: account.disable
    with: {user: bob@corp.example}
    exchanges: [{request: {method: GET}, response: {json: {value: [{id: 270c1b08-4f3f-446e-b578-7075158d9c53, accountEnabled: true, onPremisesSyncEnabled: true}]}}}]
    error: unsupported
  an account is enabled:
    action: account.enable
    with: {user: alice@corp.example}
    exchanges: [*alice, {request: {method: PATCH, json: {accountEnabled: true}}, response: {status: 204}}]
    output: {enabled: true}
  a mail address is not the sign-in name:
    action: identity.revoke_sessions
    with: {user: a.o'neil@corp.example}
    exchanges:
      - request:
          method: GET
          headers: {ConsistencyLevel: null}
          query:
            $filter: >-
              userPrincipalName eq 'a.o''neil@corp.example' or mail eq 'a.o''neil@corp.example'
              or proxyAddresses/any(a:a eq 'smtp:a.o''neil@corp.example')
        response: *one
      - *revoke
    output: {user_id: e4774cdd-a079-4f86-814e-8b9140bb6db4}
  a name from Active Directory counts only in its domain:
    action: identity.revoke_sessions
    with: {user: 'CORP\alice'}
    exchanges:
      - request: {method: GET, headers: {ConsistencyLevel: eventual}, query: {$filter: onPremisesSamAccountName eq 'alice', $count: true}}
        response:
          json:
            value:
              - &second {id: 270c1b08-4f3f-446e-b578-7075158d9c53, userPrincipalName: alice@branch.example, onPremisesDomainName: branch.example}
              - {id: e4774cdd-a079-4f86-814e-8b9140bb6db4, userPrincipalName: alice@corp.example, onPremisesDomainName: corp.example}
      - *revoke
    output: {user_id: e4774cdd-a079-4f86-814e-8b9140bb6db4}
  an object id:
    action: identity.revoke_sessions
    with: {user: e4774cdd-a079-4f86-814e-8b9140bb6db4}
    exchanges: [{request: {method: GET, query: {$filter: id eq 'e4774cdd-a079-4f86-814e-8b9140bb6db4'}}, response: *one}, *revoke]
  two users have the address:
    action: account.disable
    with: {user: a.lee@corp.example}
    exchanges: [&both {request: {method: GET}, response: {json: {value: [*first, *second]}}}]
    error: {code: ambiguous, message: alice@branch.example}
  users can be changed:
    action: preflight
    exchanges:
      - *alice
      - &absent {request: {method: POST}, response: {status: 404}}
      - {request: {method: PATCH}, response: {status: 404}}
      - &empty {request: {method: GET}, response: {json: {value: []}}}
      - {request: {method: GET}, response: {json: {value: [{principal: {"@odata.type": "#microsoft.graph.user", displayName: Alice}}]}}}
      - *empty
    output:
      detail: >-
        users can be read, and a change was not forbidden. To disable admins, the application needs the directory role Privileged Authentication Administrator,
        which it lacks
  an admin cannot be disabled without a role:
    action: account.disable
    with: {user: alice@corp.example}
    exchanges: [*alice, {request: {method: PATCH}, response: {status: 403}}]
    error: {code: denied, message: Privileged Authentication Administrator}
  a permission is missing:
    action: preflight
    exchanges: [*alice, *absent, {request: {method: PATCH}, response: {status: 403}}]
    error: {code: denied, message: User.EnableDisableAccount.All}
  a sign-in name wins, and its account is enabled again: {action: read_back/account.disable, with: &her {user: Alice@corp.example}, exchanges: [*both], output: {state: absent}}
  a risk has its level in its id:
    action: alerts/risk_detections
    with: &day {since: "2025-12-31T00:00:00Z", until: "2026-01-01T00:00:00Z"}
    exchanges: [{request: &get {method: GET}, response: {json: {value: [{id: d1, riskLevel: high, riskState: atRisk}]}}}]
    output: {alerts: [{id: d1 high atRisk}]}
  a takeover:
    action: identity.activity
    with: {<<: *day, user: alice@corp.example}
    exchanges:
      - *alice
      - request: {method: GET, path: /beta/auditLogs/signIns}
        response:
          json:
            value: [&sign_in {id: i1, createdDateTime: "2025-12-31T10:00:00Z", status: {errorCode: 0}, ipAddress: 203.0.113.9, sessionId: s1, correlationId: c1, riskLevelDuringSignIn: high}]
      - {request: *get, response: {json: {value: [{<<: *sign_in, id: n3}, {<<: *sign_in, id: n2}, {<<: *sign_in, id: n1}]}}}
      - request: {method: GET, path: /v1.0/auditLogs/directoryAudits}
        response:
          json:
            value:
              - &audit
                id: a1
                activityDateTime: "2025-12-31T10:01:00.1234567Z"
                activityDisplayName: User registered security info
                result: success
                initiatedBy: {user: {userPrincipalName: alice@corp.example, ipAddress: 203.0.113.9}}
              - <<: *audit
                activityDisplayName: Consent to application
                correlationId: c1
                initiatedBy: &portal {user: {userPrincipalName: alice@corp.example, ipAddress: 198.51.100.1}}
                targetResources: [{id: sp1, modifiedProperties: [{displayName: ConsentAction.Permissions, newValue: '"[] => [[Scope: Mail.Read]]"'}]}]
              - <<: *audit
                activityDisplayName: Add member to role
                initiatedBy: *portal
                targetResources: [{userPrincipalName: Bob@corp.example, modifiedProperties: [{displayName: Role.TemplateId, newValue: '"t1"'}]}]
      - {request: *get, response: {json: {value: [*audit]}}}
    output:
      gaps: []
      records:
        - {kind: sign_in, risk: risky, session: s1}
        - {id: n3, kind: other}
        - {id: n1}
        - {address: 203.0.113.9, access: {kind: factor}}
        - {address: 203.0.113.9, access: {name: application sp1, is_dangerous: true}}
        - {address: null, target: bob@corp.example, access: {id: role/t1}}
  the password was right, and an unknown action names its target:
    action: identity.activity
    with: {<<: *day, user: alice@corp.example}
    exchanges:
      - *alice
      - request: *get
        response:
          json:
            value:
              - &stopped {<<: *sign_in, status: {errorCode: 500121}}
              - {<<: *stopped, id: i2, authenticationDetails: [{authenticationMethod: Passwordless phone sign-in, succeeded: true}]}
              - {<<: *sign_in, id: i3, status: {errorCode: 50126}}
      - {request: *get, response: {json: {value: [*stopped]}}}
      - request: *get
        response: {json: {value: [{<<: *audit, activityDisplayName: Add owner to application, targetResources: [{userPrincipalName: bob@corp.example}, {displayName: Payroll}]}]}}
      - *empty
    output:
      records:
        - {kind: refused, proof: password}
        - &unproven {kind: refused, proof: null}
        - *unproven
        - *unproven
        - {kind: changed, target: bob@corp.example, text: caused "Add owner to application" (Payroll)}
  sign-ins need a licence:
    action: identity.activity
    with: {<<: *day, user: alice@corp.example}
    exchanges:
      - *alice
      - &denied {request: *get, response: {status: 403}}
      - *denied
      - request: *get
        response: {json: {value: [{id: a1, activityDateTime: "2025-12-31T10:00:00Z", activityDisplayName: User registered security info, result: success,
          initiatedBy: {user: {id: e4774cdd-a079-4f86-814e-8b9140bb6db4, ipAddress: 203.0.113.9}}}]}}
      - *empty
    output: {user: alice@corp.example, records: [{kind: added, address: 203.0.113.9}], gaps: [{code: denied}]}
  a key of another provider: {action: identity.activity, with: {<<: *day, key: AKIAIOSFODNN7EXAMPLE, user: alice}, output: {user: null, gaps: []}}
  one list may not be read:
    action: identity.list_access
    with: *her
    exchanges:
      - *alice
      - {request: *get, response: {json: {value: [{"@odata.type": "#microsoft.graph.passwordAuthenticationMethod"}, {"@odata.type": "#microsoft.graph.fido2AuthenticationMethod", id: f1}]}}}
      - &granted
        request: *get
        response: {json: {value: [{id: g1, clientId: sp1, consentType: Principal, principalId: e4774cdd-a079-4f86-814e-8b9140bb6db4, resourceId: r1, scope: " Mail.Read openid"}]}}
      - &assigned {request: *get, response: {json: {value: [{id: ra1, roleDefinitionId: t1, directoryScopeId: /}]}}}
      - {request: *get, response: {json: {value: [{"@odata.type": "#microsoft.graph.group", id: g2, onPremisesSyncEnabled: true}]}}}
      - *denied
    output:
      access: [{id: fido2/f1, removal: delete}, {id: "sp1/r1=Mail.Read,openid", name: application sp1}, {id: role/t1}, {id: group/g2, removal: manual},
        &by_hand {removal: manual}, *by_hand, *by_hand, *by_hand]
      gaps: [{code: denied}]
  a consent is withdrawn:
    action: identity.disable_access
    with: &consent {<<: *her, kind: consent, id: "sp1/r1=Mail.Read,openid"}
    exchanges: [*alice, *granted, {request: {method: DELETE, path: /v1.0/oauth2PermissionGrants/g1}, response: {status: 204}}, *granted, *empty]
  a consent comes back:
    action: identity.enable_access
    with: *consent
    exchanges: [*alice, *empty, {request: {method: POST, json: {clientId: sp1, resourceId: r1, scope: Mail.Read openid}}, response: {status: 201, json: {}}}, *granted]
  only the membership is deleted, and not the user:
    action: identity.disable_access
    with: {<<: *her, kind: role, id: group/g2}
    exchanges:
      - *alice
      - &there {request: *get, response: {json: {accountEnabled: true}}}
      - {request: {method: DELETE, path: /v1.0/groups/g2/members/e4774cdd-a079-4f86-814e-8b9140bb6db4/$ref}, response: {status: 204}}
      - &gone {request: *get, response: {status: 404}}
  a device of another user: {action: identity.disable_access, with: {<<: *her, kind: device, id: d1}, exchanges: [*alice, *empty, *there], error: parameters}
  a role is back: {action: read_back/identity.disable_access, with: {<<: *her, kind: role, id: role/t1}, exchanges: [*alice, *assigned], output: {state: absent}}
  a factor is deleted:
    action: identity.delete_access
    with: {<<: *her, kind: factor, id: fido2/f1}
    exchanges: [*alice, *there, {request: {method: DELETE, path: /v1.0/users/e4774cdd-a079-4f86-814e-8b9140bb6db4/authentication/fido2Methods/f1}, response: {status: 204}}, *gone]
    output: {was_inactive: false}
