# url = "https://corp.okta.com". Disabling suspends the user, who keeps groups and applications.
integration: okta
summary: Sessions and accounts of Okta
tried_against: No real server. The examples are model-written after developer.okta.com, "User Lifecycle" and UserSessionsApi.
calls_per_minute: 300
secrets:
  api_key: {about: an API token of an administrator}
headers: {Authorization: "SSWS ${secrets.api_key}"}
error_message: ${coalesce(response.json.errorCauses[0].errorSummary, response.json.errorSummary)}
errors:
  - {when: "response.status < 300 && (has(response.json.errorCode) || has(response.json.error))", code: refused}
  - when: response.status == 429
    code: rate_limited
    retry_after: ${timestamp(int(response.headers["x-rate-limit-reset"])) - timestamp(call.now)}

preflight:
  steps:
    me: {method: GET, path: /api/v1/users/me}
  output: {detail: "the token belongs to ${steps.me.profile.login}"}

actions:
  identity.revoke_sessions:
    steps:
      name: &name  # An attacker can choose the name in a log line.
        when: with.user.lowerAscii() == "me"
        fail: {code: parameters, message: Okta reads `me` as the owner of the token; give the whole login}
      user: &user {method: GET, path: "/api/v1/users/${with.user}"}
      revoke: {method: DELETE, path: "/api/v1/users/${steps.user.id}/sessions", query: {oauthTokens: true}}
    output: {user: "${with.user}", user_id: "${steps.user.id}"}

  account.disable:
    steps:
      name: *name
      user: *user
      was_disabled: {result: '${steps.user.status in ["SUSPENDED", "DEPROVISIONED"]}'}
      suspend: {when: "!steps.was_disabled", method: POST, path: "/api/v1/users/${steps.user.id}/lifecycle/suspend"}
    output: {user: "${with.user}", user_id: "${steps.user.id}", disabled: true, was_disabled: "${steps.was_disabled}"}

  account.enable:
    steps:
      name: *name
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
        response: {json: {id: u1, status: ACTIVE}}
      - {request: {method: DELETE, path: /api/v1/users/u1/sessions, query: {oauthTokens: true}}, response: {status: 204}}
    output: {user_id: u1}
  a user is suspended:
    action: account.disable
    with: {user: alice}
    exchanges: [*active, {request: {method: POST, path: /api/v1/users/u1/lifecycle/suspend}, response: {json: {}}}]
    output: {disabled: true, was_disabled: false}
  a suspended user is left alone:
    action: account.disable
    with: {user: alice}
    exchanges: [&suspended {request: {method: GET}, response: {json: {id: u1, status: SUSPENDED}}}]
    output: {was_disabled: true}
  a user comes back:
    action: account.enable
    with: {user: alice}
    exchanges: [*suspended, {request: {method: POST, path: /api/v1/users/u1/lifecycle/unsuspend}, response: {json: {}}}]
    output: {enabled: true, was_disabled: true}
  the owner of the token is safe: {action: account.disable, with: {user: me}, error: parameters}
  the limit ends at a time:
    action: account.disable
    with: {user: alice}
    exchanges: [{request: {method: GET}, response: {status: 429, headers: {X-Rate-Limit-Reset: 1767225640}}}]
    error: {code: rate_limited, retry_after: 40s}
  the token works: {action: preflight, exchanges: [{request: {method: GET}, response: {json: {profile: {login: cordon}}}}]}
