# Disabling suspends the user, who keeps groups and applications.
integration: okta
summary: Sessions and accounts of Okta
tried_against: No real server. The examples are model-written after developer.okta.com, "User Lifecycle" and UserSessionsApi.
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
  output: {detail: "the token belongs to ${steps.me.profile.login}; users can be searched, and a change was not forbidden"}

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
          filter: eventType sw "security." or eventType sw "user.risk." or eventType sw "user.session.impersonation." or eventType sw "user.account.report_"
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
      users: &users  # Somebody who left may have had the same address.
        result: ${steps.others.filter(u, u.status != "DEPROVISIONED" || steps.others.all(other, other.status == "DEPROVISIONED"))}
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
    exchanges: [&me {request: {method: GET}, response: {json: *alice}}, &all {request: {method: GET}, response: {json: []}}, {request: {method: POST}, response: {status: 404}}]
  the token may only read: {action: preflight, exchanges: [*me, *all, {request: {method: POST}, response: {status: 403}}], error: denied}
  the log is read on from its position:
    action: alerts/system_log
    with: {position: "1_1"}
    exchanges:
      - request: {method: GET, path: /api/v1/logs, query: {after: "1_1", since: null}}
        response: {headers: {Link: '<https://api.example/api/v1/logs?limit=200&after=2_1>; rel="next"'}, json: [{uuid: e1}]}
    output: {alerts: [{id: e1}], position: "2_1", more: false}
