# Disabling suspends the user, who keeps groups and applications.
integration: okta
summary: Sessions, accounts, factors, tokens and the System Log of Okta
tried_against: No real server. The examples are model-written after Okta's OpenAPI description and public samples of the System Log.
connection:
  url: {about: "your organization, as https://ORG.okta.com"}
calls_per_minute: 300
secrets:
  api_key: {about: an API token of an administrator}
headers: {Authorization: "SSWS ${secrets.api_key}"}
error_message: ${coalesce(response.json.errorCauses[0].errorSummary, response.json.errorSummary)}
errors:
  - {when: "response.status < 300 && coalesce(response.json.errorCode, response.json.error) != null", code: refused}
  - when: response.status == 429
    code: rate_limited
    retry_after: ${timestamp(int(response.headers["x-rate-limit-reset"])) - timestamp(call.now)}

preflight:
  steps:
    me: {method: GET, path: /api/v1/users/me}
    users: {method: GET, path: /api/v1/users, query: {search: 'profile.login eq ${toJson(steps.me.profile.login)}'}}
    write:  # There is no such user, so only a missing permission gives 403.
      method: POST
      path: /api/v1/users/00u00000000000000000/lifecycle/unsuspend
      accept: response.status in [400, 404]
    is_super_admin:  # Only a super administrator may list roles.
      method: GET
      path: /api/v1/users/${steps.me.id}/roles
      accept: response.status in [403, 404]
      result: ${response.status == 200 && response.json.exists(role, role.type == "SUPER_ADMIN")}
  output:
    detail: >-
      the token belongs to ${steps.me.profile.login}; users can be searched, and a change was not
      forbidden${steps.is_super_admin ? "" : ". To contain admins and to remove roles and tokens, that user needs the role Super Administrator"}

alerts:
  system_log:  # Without `until`, Okta gives events in the order in which it has stored them, so none can appear late.
    mapping: okta
    steps:
      log:
        method: GET
        path: /api/v1/logs
        query:
          since: "${has(with.position) ? null : with.since}"
          after: ${coalesce(with.position)}
          sortOrder: ASCENDING
          limit: 200
          filter: >-
            eventType sw "security." or eventType sw "user.risk." or eventType sw "user.session.impersonation." or eventType sw "user.account.report_"
            or eventType eq "user.mfa.factor.activate" or eventType eq "system.api_token.create" or eventType eq "user.account.privilege.grant"
        result:
          alerts: '${response.json.map(e, {"id": e.uuid, "record": e})}'
          position: ${coalesce(response.links.next.extract("[?&]after=([^&]+)"), with.position)}
          more: ${size(response.json) >= 200}
    output: ${steps.log}

actions:
  identity.revoke_sessions:
    steps:
      name: &name  # An attacker can choose the name in a log line.
        when: with.user.lowerAscii() == "me"
        fail: {code: parameters, message: Okta reads `me` as the owner of the token; give the whole login}
      exact: &exact  # It finds an id or a login at once. The search lags.
        method: GET
        path: /api/v1/users/${with.user}
        accept: response.status == 404
        result: "${response.status == 404 ? [] : [response.json]}"
      others: &others
        method: GET
        path: /api/v1/users
        query:
          search: '${with.user.contains("@") ? "profile.email eq " + toJson(with.user) : "profile.login sw " + toJson(with.user + "@")}'
        result: ${steps.exact + response.json.filter(u, steps.exact.all(found, found.id != u.id))}
      users: &users  # A whole login wins over another user's address. Somebody who left may have had the same address.
        result: >-
          ${steps.exact.exists(u, u.status != "DEPROVISIONED" && with.user.contains("@") && u.profile.login.lowerAscii() == with.user.lowerAscii()) ? steps.exact
          : steps.others.filter(u, u.status != "DEPROVISIONED" || steps.others.all(other, other.status == "DEPROVISIONED"))}
      none: &none {when: size(steps.users) == 0, fail: {code: not_found, message: "no user has the login or address ${with.user}"}}
      several: &several
        when: size(steps.users) > 1
        fail:
          code: ambiguous
          message: 'several users have this name; give an id: ${steps.users.map(u, u.id + " (" + u.profile.login + ")").join(", ")}'
      user: &user {result: "${steps.users[0]}"}
      revoke: {method: DELETE, path: "/api/v1/users/${steps.user.id}/sessions", query: {oauthTokens: true}}
    output: {user: "${with.user}", user_id: "${steps.user.id}"}

  account.disable:
    steps:
      name: *name
      exact: *exact
      others: *others
      users: *users
      none: *none
      several: *several
      user: *user
      was_disabled: {result: '${steps.user.status in ["SUSPENDED", "DEPROVISIONED"]}'}
      unlock:  # Okta suspends only active users, and a lockout can end by itself.
        when: steps.user.status == "LOCKED_OUT"
        method: POST
        path: /api/v1/users/${steps.user.id}/lifecycle/unlock
      suspend: {when: "!steps.was_disabled", method: POST, path: "/api/v1/users/${steps.user.id}/lifecycle/suspend"}
    output: {user: "${with.user}", user_id: "${steps.user.id}", disabled: true, was_disabled: "${steps.was_disabled}"}

  account.enable:
    steps:
      name: *name
      exact: *exact
      others: *others
      users: *users
      none: *none
      several: *several
      user: *user
      inactive:
        when: steps.user.status in ["DEPROVISIONED", "STAGED"]
        fail: {code: refused, message: "the user is ${steps.user.status}, not suspended; activate the user in Okta"}
      was_disabled: {result: '${steps.user.status == "SUSPENDED"}'}
      unsuspend: {when: steps.was_disabled, method: POST, path: "/api/v1/users/${steps.user.id}/lifecycle/unsuspend"}
    output: {user: "${with.user}", user_id: "${steps.user.id}", enabled: true, was_disabled: "${steps.was_disabled}"}

  identity.activity:
    calls_per_day: 36000  # On the smaller plans, a token may read the log about 25 times a minute.
    steps:
      token:
        when: has(with.key) && with.key.matches("^00T[0-9A-Za-z]+$")
        method: GET
        path: /api/v1/api-tokens/${with.key}
        accept: response.status in [403, 404]  # The log still knows a revoked token.
        result: {owner: "${response.status == 200 ? response.json.userId : null}"}
      name: {result: '${has(with.key) ? coalesce(steps.token.owner, "") : coalesce(with.user, "")}'}
      by_login: &by_login  # Okta also answers to `me` and to the start of a login, so the name is compared again.
        when: steps.name.matches("^\\w[^/?\\\\]*$")
        method: GET
        path: /api/v1/users/${steps.name}
        accept: response.status == 404
        result: "${response.status == 404 ? [] : [response.json].filter(u, u.id == steps.name || u.profile.login.lowerAscii() == steps.name.lowerAscii())}"
      users: &by_search
        when: size(coalesce(steps.by_login, [])) == 0 && steps.name.contains("@")
        method: GET
        path: /api/v1/users
        query: {search: "profile.email eq ${toJson(steps.name)} or profile.login eq ${toJson(steps.name)}"}
        result: >-
          ${response.json.filter(u, u.status != "DEPROVISIONED"
            && steps.name.lowerAscii() in [coalesce(u.profile.email, "").lowerAscii(), u.profile.login.lowerAscii()])}
      several: &shared {<<: *several, when: "size(coalesce(steps.users, [])) > 1"}
      user: &found {result: "${coalesce(steps.by_login[0], steps.users[0])}"}
      filter:
        result: >-
          ${has(with.key) ? (steps.token == null ? null : "transaction.detail.requestApiTokenId eq " + toJson(with.key))
          : has(with.user) ? (steps.user == null ? null : "actor.id eq " + toJson(steps.user.id) + " or target.id eq " + toJson(steps.user.id))
          : has(with.session) ? "authenticationContext.externalSessionId eq " + toJson(with.session) + " or authenticationContext.rootSessionId eq " + toJson(with.session)
          : "client.ipAddress eq " + toJson(with.address)}
      types:  # `thing` is the type of the target that the text names. With `prefix`, its id is that of identity.list_access.
        result:
          user.session.start: {kind: sign_in, text: signed in}
          user.authentication.sso: {kind: other, text: opened the application, thing: AppInstance}
          user.session.access_admin_app: {kind: other, text: opened the admin console}
          user.account.update_password: {kind: password_changed, text: changed the password}
          user.account.reset_password: {kind: password_changed, text: reset the password}
          user.mfa.factor.activate: {kind: added, text: added the factor, access: factor}
          system.api_token.create: {kind: added, text: created the API token, access: token, thing: Token, prefix: ""}
          user.account.privilege.grant: {kind: added, text: granted an administrator's role, access: role, is_dangerous: true}
          group.user_membership.add: {kind: added, text: added a member to the group, access: role, thing: UserGroup, prefix: group/}
          device.user.add: {kind: added, text: enrolled the device, access: device, thing: UDDevice, prefix: ""}
          app.oauth2.as.consent.grant: &consent {kind: added, text: consented to an application, access: consent}
          app.oauth2.consent.grant: *consent
          user.lifecycle.create: {kind: added, text: created an account, access: account}
          user.account.report_suspicious_activity_by_enduser: {kind: other, text: reported activity from this address as somebody else's, risk: stolen}
          user.risk.detect: {kind: other, text: was given a new risk level, is_finding: true}
          security.session.detect_client_roaming: {kind: other, text: used a session from another address, risk: risky, is_finding: true}
          security.breached_credential.detected: {kind: other, text: used a password that has leaked, risk: risky, is_finding: true}
      log:
        when: steps.filter != null
        method: GET
        path: /api/v1/logs
        query: {since: "${with.since}", until: "${with.until}", filter: "${steps.filter}", sortOrder: DESCENDING, limit: 1000}
        accept: &forbidden response.status == 403
        pages: {while: has(response.links.next) && size(response.json) > 0 && pages.count < 10, url: "${response.links.next}"}
        result:
          - is_denied: ${response.status == 403}
            has_more: ${has(response.links.next) && size(response.json) > 0}
            # The client of a report is the owner, so only the reported address is kept. Okta's own jobs have no client.
            # The Identity Engine logs the password as one factor, which alone opens no session. The classic API asks for other factors only after it.
            # The log has no id of a factor or a role, and the owner may have one of the same name, so only their time identifies them.
            records: >-
              ${(response.status == 403 ? [] : response.json)
              .filter(e, !e.eventType.matches("^(policy[.]evaluate|policy[.]auth_reevaluate|app[.]oauth2[.](as[.])?(authorize|token|evaluate)|system[.](email|sms|voice|push|agent|import)[.]|application[.]provision[.]|user[.]authentication[.]verify)"))
              .map(e, {"e": e, "type": coalesce(steps.types[e.eventType], {}), "debug": coalesce(e.debugContext.debugData, {}),
                "actor": (coalesce(e.actor.alternateId, "unknown") == "unknown" ? coalesce(e.actor.id, "unknown") : e.actor.alternateId.lowerAscii()).truncate(200),
                "subject": coalesce(coalesce(e.target, []).filter(t, coalesce(t.type) == "User" && has(t.alternateId)).map(t, t.alternateId.lowerAscii().truncate(200))[0])})
              .map(r, r.merge({"has_failed": !has(r.type.is_finding) && !(coalesce(r.e.outcome.result, "SUCCESS") in ["SUCCESS", "ALLOW"])}))
              .map(r, r.merge({"is_password_right": r.e.eventType == "user.authentication.auth_via_mfa"
                && (coalesce(r.debug.factor) == "PASSWORD_AS_FACTOR" ? !r.has_failed : r.has_failed && coalesce(r.debug.requestUri, "").startsWith("/api/v1/authn/"))}))
              .map(r, r.merge({
                "is_refused": r.has_failed || r.is_password_right,
                "user": has(r.type.is_finding) || has(r.type.risk) ? coalesce(r.subject, r.actor) : r.actor,
                "thing": coalesce(coalesce(r.e.target, []).filter(t, has(r.type.thing) && coalesce(t.type) == r.type.thing)[0]),
                "from": coalesce(r.type.risk) == "stolen" ? {"client": {"ipAddress": coalesce(r.debug.suspiciousActivityEventIp)}}
                  : coalesce(r.e.actor.type) == "SystemPrincipal" && !has(r.type.is_finding) ? {} : r.e}))
              .map(r, {
                "id": r.e.uuid, "time": r.e.published, "user": r.user, "target": r.subject == r.user ? null : r.subject,
                "kind": r.is_refused ? "refused" : coalesce(r.type.kind, r.e.eventType.matches("[.](create|update|delete|add|remove|grant|revoke|reset|(de)?activate|(un)?suspend)") ? "changed" : "other"),
                "proof": r.is_password_right ? "password" : null,
                "text": (r.is_password_right ? "gave the right password" + (r.has_failed ? ", and failed at the second factor" : "")
                  : r.is_refused ? "failed at " + r.e.eventType + " " + coalesce(r.e.outcome.reason, "")
                  : !has(r.type.text) ? "caused " + r.e.eventType + " "
                    + coalesce(r.e.target, []).map(t, coalesce([coalesce(t.displayName), coalesce(t.alternateId), coalesce(t.id)].filter(name, !(name in [null, "", "unknown"]))[0], "")).join(", ")
                  : r.type.text + " " + coalesce(r.thing.displayName, coalesce(r.e.outcome.reason, "").extract("set up (\\S+) factor"), "")).trim().truncate(200),
                "address": canonical("ip", coalesce(r.from.client.ipAddress, "")),
                "network": has(r.from.securityContext.asNumber) ? string(r.from.securityContext.asNumber) : null,
                "device": coalesce(r.from.device.registered, false) ? coalesce(r.from.device.id) : null,
                "session": coalesce([coalesce(r.from.authenticationContext.rootSessionId), coalesce(r.from.authenticationContext.externalSessionId)].filter(id, id != null && !(id in ["", "unknown", "null"]))[0]),
                "key": coalesce(r.from.transaction.detail.requestApiTokenId),
                "risk": coalesce(r.type.risk, toText(coalesce(r.debug.risk, "")).contains("level=HIGH") || coalesce(r.debug.threatSuspected) == "true" ? "risky" : null),
                "access": r.is_refused || !has(r.type.access) ? null : {"kind": r.type.access, "is_dangerous": coalesce(r.type.is_dangerous),
                  "id": has(r.thing.id) ? r.type.prefix + r.thing.id : null}})}
      records: {result: "${coalesce(steps.log, []).map(page, page.records).flatten().take(3001)}"}
      gaps:
        result:
          - when: ${coalesce(steps.log, []).exists(page, page.is_denied)}
            gap: {code: denied, text: "Okta's System Log was not read. Give the owner of the connection's token a role that may read it."}
          - when: ${steps.log != null && timestamp(call.now) - timestamp(with.since) > duration("90d")}
            gap: {code: retention, text: Okta keeps its System Log for 90 days. Look for older activity in your own copy of the log.}
    output:
      records: ${steps.records.take(3000)}
      truncated: ${size(steps.records) > 3000 || steps.log != null && steps.log.all(page, page.has_more)}
      user: "${steps.user != null ? steps.user.profile.login.lowerAscii() : has(with.key) ? coalesce(steps.records[0].user) : null}"
      delay_ms: 120000
      gaps: ${steps.gaps.map(g, g.when, g.gap)}

  identity.list_access:
    steps:
      name: &given {result: "${with.user}"}
      by_login: *by_login
      users: *by_search
      several: *shared
      user: *found
      me: {when: steps.user != null, method: GET, path: /api/v1/users/me, result: "${response.json.id == steps.user.id}"}
      own_token:  # Okta's description does not have this request, so it may be refused.
        when: steps.me == true
        method: GET
        path: /api/v1/api-tokens/current
        accept: response.status in [400, 403, 404, 405]
        result: '${response.status == 200 && response.text.trim().startsWith("{") ? coalesce(response.json.id) : null}'
      factors:
        <<: &list {when: steps.user != null, method: GET, accept: *forbidden, pages: &next {while: has(response.links.next), url: "${response.links.next}"}}
        path: /api/v1/users/${steps.user.id}/factors
        result: >-
          ${response.status == 403 ? [{"denied": "factors"}] : response.json.filter(f, f.status == "ACTIVE").map(f, {
            "kind": "factor", "id": f.id, "name": f.factorType, "created": coalesce(f.created), "removal": "delete"})}
      tokens:
        <<: *list
        path: /api/v1/api-tokens
        result: >-
          ${response.status == 403 ? [{"denied": "API tokens"}] : response.json.filter(t, t.userId == steps.user.id).map(t, {
            "kind": "token", "id": t.id, "name": t.name.truncate(200), "created": coalesce(t.created), "removal": "delete", "is_own": t.id == steps.own_token ? true : null})}
      whole_roles: &whole_roles  # Other roles can be limited to some groups or applications, and would come back without that limit.
        result: [SUPER_ADMIN, ORG_ADMIN, READ_ONLY_ADMIN, REPORT_ADMIN, API_ACCESS_MANAGEMENT_ADMIN]
      roles:
        <<: *list
        path: /api/v1/users/${steps.user.id}/roles
        result: >-
          ${response.status == 403 ? [{"denied": "roles"}] : response.json.filter(r, r.assignmentType == "USER").map(r, {
            "kind": "role", "id": r.type in steps.whole_roles ? r.type : r.id, "name": coalesce(r.label, r.type).truncate(200), "created": coalesce(r.created),
            "removal": r.type in steps.whole_roles ? "disable" : "delete", "is_dangerous": true, "is_own": steps.me})}
      groups:
        <<: *list
        path: /api/v1/users/${steps.user.id}/groups
        result: >-
          ${response.status == 403 ? [{"denied": "groups"}] : response.json.filter(g, g.type != "BUILT_IN").map(g, {
            "kind": "role", "id": "group/" + g.id, "name": g.profile.name.truncate(200), "removal": g.type == "OKTA_GROUP" ? "disable" : "manual"})}
      grants:
        <<: *list
        path: /api/v1/users/${steps.user.id}/grants
        query: {limit: 200}
        result: >-
          ${response.status == 403 ? [{"denied": "consents"}] : response.json.filter(g, g.status == "ACTIVE").map(g, {
            "kind": "consent", "id": g.id, "name": coalesce(g._links.client.title, g.clientId).truncate(200), "created": coalesce(g.created), "removal": "delete"})}
      devices:  # The Classic Engine has none, and answers that it lacks the feature.
        <<: *list
        path: /api/v1/users/${steps.user.id}/devices
        accept: response.status in [403, 404] || response.status == 401 && response.json.errorCode == "E0000015"
        result: >-
          ${response.status == 403 && !response.text.contains("E0000015") ? [{"denied": "devices"}] : response.status != 200 ? []
          : response.json.filter(d, d.device.status == "ACTIVE").map(d, {
            "kind": "device", "id": d.device.id, "name": coalesce(d.device.profile.displayName, d.device.id).truncate(200), "created": coalesce(d.created), "removal": "disable"})}
      all: {result: "${steps.user == null ? [] : steps.factors + steps.tokens + steps.roles + steps.groups + steps.grants + steps.devices}"}
    output:
      access: ${steps.all.filter(a, has(a.id))}
      truncated: false
      user: "${steps.user == null ? null : steps.user.profile.login.lowerAscii()}"
      is_disabled: '${steps.user == null ? null : steps.user.status in ["SUSPENDED", "DEPROVISIONED"]}'
      is_own: ${steps.me}
      gaps: >-
        ${steps.all.map(a, has(a.denied), {"code": "denied", "text": "The account's " + a.denied + " at Okta were not listed. Give the connection the token of a super administrator."})}

  identity.disable_access:
    steps:
      whole_roles: *whole_roles
      list: &switchable {result: '${with.kind == "device" ? "devices" : with.kind != "role" ? null : with.id.startsWith("group/") ? "groups" : with.id in steps.whole_roles ? "roles" : null}'}
      supported: &supported {when: steps.list == null, fail: {code: unsupported, message: "Okta cannot turn this ${with.kind} off and on; use identity.delete_access"}}
      name: *given
      by_login: *by_login
      users: *by_search
      several: *shared
      user: *found
      known: &known {<<: *none, when: steps.user == null}
      before: &active_ids
        method: GET
        path: /api/v1/users/${steps.user.id}/${steps.list}
        pages: *next
        result: >-
          ${steps.list == "devices" ? response.json.map(d, d.device.id == with.id && d.device.status == "ACTIVE", d.device.id)
          : response.json.map(r, steps.list == "groups" ? "group/" + r.id == with.id : r.type == with.id && r.assignmentType == "USER", r.id)}
      device: {when: steps.list == "devices", foreach: &each {in: steps.before, as: id}, method: POST, path: "/api/v1/devices/${id}/lifecycle/suspend"}
      group: {when: steps.list == "groups", foreach: *each, method: DELETE, path: "/api/v1/groups/${id}/users/${steps.user.id}"}
      role: {when: steps.list == "roles", foreach: *each, method: DELETE, path: "/api/v1/users/${steps.user.id}/roles/${id}"}
      after: *active_ids
      applied: {when: size(steps.after) > 0, fail: &not_shown {code: not_applied, message: Okta does not show the change; try again, unknown: true}}
    output: &was_inactive {was_inactive: "${size(steps.before) == 0}"}

  identity.enable_access:
    steps:
      whole_roles: *whole_roles
      list: *switchable
      supported: *supported
      name: *given
      by_login: *by_login
      users: *by_search
      several: *shared
      user: *found
      known: *known
      before: *active_ids
      device: {when: size(steps.before) == 0 && steps.list == "devices", method: POST, path: "/api/v1/devices/${with.id}/lifecycle/unsuspend"}
      group: {when: size(steps.before) == 0 && steps.list == "groups", method: PUT, path: '/api/v1/groups/${with.id.split("/")[1]}/users/${steps.user.id}'}
      role: {when: size(steps.before) == 0 && steps.list == "roles", method: POST, path: "/api/v1/users/${steps.user.id}/roles", json: {type: "${with.id}"}}
      after: *active_ids
      applied: {when: size(steps.after) == 0, fail: *not_shown}
    output: *was_inactive

  identity.delete_access:
    warning: with a push or FastPass factor, Okta also removes the user's other factors of Okta Verify
    steps:
      whole_roles: *whole_roles
      switchable: *switchable
      list: {result: '${coalesce({"factor": "factors", "consent": "grants", "role": "roles"}[with.kind])}'}
      supported:
        when: steps.switchable != null || steps.list == null && !(with.kind == "token" && with.id != "current")
        fail: {code: unsupported, message: "this ${with.kind} cannot be deleted; identity.list_access says how to remove each entry"}
      name: *given
      by_login: *by_login
      users: *by_search
      several: *shared
      user: *found
      known: *known
      token: &token
        when: with.kind == "token"
        method: GET
        path: /api/v1/api-tokens/${with.id}
        errors: [{when: response.status == 200 && response.json.userId != steps.user.id, code: parameters, message: the token belongs to another user}]
        accept: &missing response.status == 404
        result: ${response.status == 200}
      revoke: {when: steps.token == true, method: DELETE, path: "/api/v1/api-tokens/${with.id}", accept: *missing}
      revoked: {<<: *token, when: steps.token == true, poll: {until: *missing, every: 1s, timeout: 20s}}
      entry: &entry
        when: steps.list != null
        method: GET
        path: /api/v1/users/${steps.user.id}/${steps.list}/${with.id}
        accept: *missing
        result: ${response.status == 200 && response.json.status != "REVOKED"}
      delete: {<<: *entry, when: steps.entry == true, method: DELETE, query: {removeRecoveryEnrollment: '${with.kind == "factor" ? true : null}'}, result: true}
      deleted: {<<: *entry, when: steps.entry == true, poll: {until: response.status == 404 || response.json.status == "REVOKED", every: 1s, timeout: 20s}}
    output: {was_inactive: "${!coalesce(steps.token, steps.entry)}"}

read_back:
  account.disable:
    steps: {exact: *exact, others: *others, users: *users, several: *several}
    output: {state: '${size(steps.users) == 0 ? "gone" : steps.users[0].status in ["SUSPENDED", "DEPROVISIONED"] ? "in_force" : "absent"}'}
  identity.disable_access:
    steps:
      whole_roles: *whole_roles
      list: *switchable
      name: *given
      by_login: *by_login
      users: *by_search
      several: *shared
      user: *found
      active: {<<: *active_ids, when: steps.user != null}
    output: {state: '${steps.user == null ? "gone" : size(steps.active) == 0 ? "in_force" : "absent"}'}

examples:
  sessions and tokens are revoked:
    action: identity.revoke_sessions
    with: {user: alice}
    exchanges:
      - &active
        request: {method: GET, path: /api/v1/users/alice, headers: {Authorization: SSWS <api_key>}}
        response: {json: &alice {id: 00u5kq8zr2XbTfH7d697, status: ACTIVE, profile: {login: alice@corp.example}}}
      - &same {request: {method: GET, path: /api/v1/users, query: {search: profile.login sw "alice@"}}, response: {json: [*alice]}}
      - &revoke {request: {method: DELETE, path: /api/v1/users/00u5kq8zr2XbTfH7d697/sessions, query: {oauthTokens: true}}, response: {status: 204}}
    output: {user_id: 00u5kq8zr2XbTfH7d697}
  a user is suspended:
    action: account.disable
    with: {user: alice}
    exchanges: [*active, *same, {request: {method: POST, path: /api/v1/users/00u5kq8zr2XbTfH7d697/lifecycle/suspend}, response: {json: {}}}]
    output: {disabled: true, was_disabled: false}
  a suspended user is left alone:
    action: account.disable
    with: {user: alice}
    exchanges: [&suspended {request: {method: GET}, response: {json: {id: 00u5kq8zr2XbTfH7d697, status: SUSPENDED}}}, *same]
    output: {was_disabled: true}
  a user comes back:
    action: account.enable
    with: {user: alice}
    exchanges: [*suspended, *same, {request: {method: POST, path: /api/v1/users/00u5kq8zr2XbTfH7d697/lifecycle/unsuspend}, response: {json: {}}}]
    output: {enabled: true, was_disabled: true}
  the owner of the token is safe: {action: account.disable, with: {user: me}, error: parameters}
  the limit ends at a time:
    action: account.disable
    with: {user: alice}
    exchanges: [{request: {method: GET}, response: {status: 429, headers: {X-Rate-Limit-Reset: 1767225640}}}]
    error: {code: rate_limited, retry_after: 40s}
  a mail address is not the login, and somebody who left had it too:
    action: identity.revoke_sessions
    with: {user: a.lee@corp.example}
    exchanges:
      - &unknown {request: {method: GET}, response: {status: 404}}
      - request: {method: GET, query: {search: profile.email eq "a.lee@corp.example"}}
        response: {json: [{id: 00u9mw3ty6LcVgJ1e697, status: DEPROVISIONED}, *alice]}
      - *revoke
    output: {user_id: 00u5kq8zr2XbTfH7d697}
  two logins begin with the name:
    action: account.disable
    with: {user: alice}
    exchanges: [*unknown, {request: {method: GET}, response: {json: [*alice, {id: 00u9mw3ty6LcVgJ1e697, status: ACTIVE, profile: {login: alice@branch.example}}]}}]
    error: {code: ambiguous, message: alice@branch.example}
  the token works:
    action: preflight
    exchanges: [&me {request: {method: GET}, response: {json: *alice}}, &all {request: {method: GET}, response: {json: []}}, {request: {method: POST}, response: {status: 404}}, *all]
    output:
      detail: >-
        the token belongs to alice@corp.example; users can be searched, and a change was not forbidden.
        To contain admins and to remove roles and tokens, that user needs the role Super Administrator
  the token may only read: {action: preflight, exchanges: [*me, *all, {request: {method: POST}, response: {status: 403}}], error: denied}
  the log is read on from its position:
    action: alerts/system_log
    with: {position: "1_1"}
    exchanges:
      - request: {method: GET, path: /api/v1/logs, query: {after: "1_1", since: null}}
        response: {headers: {Link: '<https://api.example/api/v1/logs?limit=200&after=2_1>; rel="next"'}, json: [{uuid: e1}]}
    output: {alerts: [{id: e1}], position: "2_1", more: false}
  a user who is locked out is suspended:
    action: account.disable
    with: &login {user: Alice@corp.example}
    exchanges:
      - {request: &get {method: GET}, response: {json: {<<: *alice, status: LOCKED_OUT}}}
      - {request: *get, response: {json: [{id: 00u9, status: ACTIVE, profile: {login: admin-alice@corp.example}}]}}
      - {request: {method: POST, path: /api/v1/users/00u5kq8zr2XbTfH7d697/lifecycle/unlock}, response: {json: {}}}
      - {request: {method: POST, path: /api/v1/users/00u5kq8zr2XbTfH7d697/lifecycle/suspend}, response: {json: {}}}
  somebody has ended a suspension: {action: read_back/account.disable, with: *login, exchanges: [*me, *all], output: {state: absent}}
  a takeover:
    action: identity.activity
    with: {user: Alice@corp.example, <<: &day {since: "2025-12-31T00:00:00Z", until: "2026-01-01T00:00:00Z"}}
    exchanges:
      - *me
      - request: {method: GET, path: /api/v1/logs, query: {filter: actor.id eq "00u5kq8zr2XbTfH7d697" or target.id eq "00u5kq8zr2XbTfH7d697"}}
        response:
          headers: {Link: '<https://api.example/api/v1/logs?after=2>; rel="next"'}
          json:
            - &event
              uuid: e1
              published: "2025-12-31T10:00:00.000Z"
              eventType: user.session.start
              actor: {type: User, alternateId: Alice@corp.example}
              client: {ipAddress: 203.0.113.9}
              securityContext: {asNumber: 64500}
              authenticationContext: {externalSessionId: idx1}
              debugContext: {debugData: {risk: "{level=HIGH}"}}
              target: null
      - request: {method: GET, query: {after: 2}}
        response:
          json:
            - {<<: *event, eventType: policy.evaluate_sign_on}
            - {<<: *event, outcome: {result: FAILURE}, authenticationContext: {externalSessionId: unknown}}
            - {<<: *event, eventType: user.mfa.factor.activate, outcome: {result: SUCCESS, reason: User set up SMS_FACTOR factor}}
            - {<<: *event, eventType: system.api_token.create, target: [{type: Token, id: 00T1, displayName: sync}]}
            - {<<: *event, eventType: user.account.report_suspicious_activity_by_enduser, debugContext: {debugData: {suspiciousActivityEventIp: 203.0.113.7}}}
            - {<<: *event, eventType: user.account.reset_password, actor: {alternateId: it@corp.example}, target: [{type: User, alternateId: alice@corp.example}]}
            - {<<: *event, eventType: user.account.update_profile, actor: {type: SystemPrincipal, alternateId: system@okta.com}}
            - &factor {<<: *event, eventType: user.authentication.auth_via_mfa, debugContext: {debugData: {factor: PASSWORD_AS_FACTOR}}}
            - {<<: *factor, outcome: {result: FAILURE}}
            - {<<: *factor, outcome: {result: FAILURE}, debugContext: {debugData: {factor: SMS_FACTOR, requestUri: /api/v1/authn/factors/sms1/verify}}}
            - {<<: *event, eventType: system.idp.lifecycle.create, target: [{id: 0oa1, displayName: unknown}, {displayName: Partner}]}
    output:
      user: alice@corp.example
      truncated: false
      gaps: []
      records:
        - {kind: sign_in, user: alice@corp.example, address: 203.0.113.9, network: "64500", session: idx1, risk: risky}
        - {kind: refused, session: null}
        - {kind: added, text: added the factor SMS_FACTOR, access: {kind: factor, id: null}}
        - {access: {kind: token, id: 00T1}}
        - {risk: stolen, address: 203.0.113.7, session: null, network: null}
        - {kind: password_changed, user: it@corp.example, target: alice@corp.example}
        - {kind: changed, address: null}
        - {kind: refused, proof: password}
        - {kind: refused, proof: null}
        - {kind: refused, proof: password}
        - {kind: changed, text: "caused system.idp.lifecycle.create 0oa1, Partner"}
  the start of a login is no account: {action: identity.activity, with: {<<: *day, user: alice}, exchanges: [*me], output: {user: null, records: []}}
  a key of another provider: {action: identity.activity, with: {<<: *day, key: AKIAIOSFODNN7EXAMPLE, user: alice@corp.example}, output: {user: null, gaps: []}}
  the log names the owner of a revoked token:
    action: identity.activity
    with: {<<: *day, key: 00T1}
    exchanges: [*unknown, {request: {method: GET, query: {filter: transaction.detail.requestApiTokenId eq "00T1"}}, response: {json: [*event]}}]
    output: {user: alice@corp.example}
  the log may not be read:
    action: identity.activity
    with: {<<: *day, address: 203.0.113.9}
    exchanges: [&denied {request: *get, response: {status: 403, json: {errorCode: E0000006}}}]
    output: {gaps: [{code: denied}], truncated: false}
  one list may not be read:
    action: identity.list_access
    with: *login
    exchanges:
      - *me
      - *me
      - &her_token {request: *get, response: {json: &sync {id: 00T1, name: sync, userId: 00u5kq8zr2XbTfH7d697}}}
      - {request: *get, response: {json: [&sms {id: sms1, factorType: sms, status: ACTIVE, created: "2025-12-31T10:00:00.000Z"}]}}
      - {request: *get, response: {json: [*sync, {id: 00T2, name: other, userId: 00u9}]}}
      - &admin {request: *get, response: {json: [{id: ra1, type: SUPER_ADMIN, assignmentType: USER}, {id: ra2, type: APP_ADMIN, assignmentType: USER}]}}
      - &member {request: *get, response: {json: [{id: 00g1, type: OKTA_GROUP, profile: {name: Finance}}]}}
      - *denied
      - &phone {request: *get, response: {json: [{device: {id: guo1, status: ACTIVE}}]}}
    output:
      access: [{id: sms1}, {id: 00T1, is_own: true}, {id: SUPER_ADMIN, removal: disable}, {id: ra2, removal: delete}, {id: group/00g1}, {kind: device}]
      is_disabled: false
      gaps: [{code: denied}]
  a role is taken away:
    action: identity.disable_access
    with: {<<: *login, kind: role, id: SUPER_ADMIN}
    exchanges: [*me, *admin, {request: {method: DELETE, path: /api/v1/users/00u5kq8zr2XbTfH7d697/roles/ra1}, response: {status: 204}}, *all]
    output: {was_inactive: false}
  a group is given back:
    action: identity.enable_access
    with: {<<: *login, kind: role, id: group/00g1}
    exchanges: [*me, *all, {request: {method: PUT, path: /api/v1/groups/00g1/users/00u5kq8zr2XbTfH7d697}, response: {status: 204}}, *member]
  a device works again: {action: read_back/identity.disable_access, with: {<<: *login, kind: device, id: guo1}, exchanges: [*me, *phone], output: {state: absent}}
  a factor is deleted:
    action: identity.delete_access
    with: {<<: *login, kind: factor, id: sms1}
    exchanges: [*me, {request: *get, response: {json: *sms}}, {request: {method: DELETE, path: /api/v1/users/00u5kq8zr2XbTfH7d697/factors/sms1}, response: {status: 204}}, *unknown]
  a token is revoked:
    action: identity.delete_access
    with: {<<: *login, kind: token, id: 00T1}
    exchanges: [*me, *her_token, {request: {method: DELETE, path: /api/v1/api-tokens/00T1}, response: {status: 204}}, *unknown]
  a token is gone already: {action: identity.delete_access, with: {<<: *login, kind: token, id: 00T1}, exchanges: [*me, *unknown], output: {was_inactive: true}}
