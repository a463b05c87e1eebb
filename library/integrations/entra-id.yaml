# url = "https://graph.microsoft.com", with `oauth` and the scope "https://graph.microsoft.com/.default".
# Application permissions: User.Read.All, User.RevokeSessions.All, User.EnableDisableAccount.All.
# A revocation can take minutes to spread, and access tokens stay valid until they expire.
integration: entra-id
summary: Sessions and accounts of Microsoft Entra ID
tried_against: No real server. The examples are model-written after Graph's page on revokeSignInSessions.
settings:
  domain: {about: appended to a user name that has no `@` and is no object id, optional: true}
error_message: "${response.json.error.code}: ${response.json.error.message}"
errors: [{when: "response.status < 300 && has(response.json.error)", code: refused}]

preflight:
  steps:
    users: {method: GET, path: /v1.0/users, query: {$top: 1, $select: id}, result: "${response.json.value}"}
  output: {detail: users can be read}

actions:
  identity.revoke_sessions:
    steps:
      name: &name
        result: '${!has(settings.domain) || with.user.matches("@|^[0-9a-fA-F-]{36}$") ? with.user : with.user + "@" + settings.domain}'
      user: &user
        method: GET
        path: /v1.0/users/${steps.name}
        query: {$select: "id,accountEnabled,userPrincipalName,onPremisesSyncEnabled"}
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
      user: *user
      synchronized:
        when: steps.user.accountEnabled && coalesce(steps.user.onPremisesSyncEnabled, false)
        fail: {code: unsupported, message: a synchronization would enable the account again; disable it in Active Directory}
      write:  # A read can be stale, so the write does not depend on it.
        method: PATCH
        path: /v1.0/users/${steps.user.id}
        json: {accountEnabled: false}
    output: {user: "${with.user}", user_id: "${steps.user.id}", disabled: true, was_disabled: "${!steps.user.accountEnabled}"}

  account.enable:
    steps:
      name: *name
      user: *user
      write: {method: PATCH, path: "/v1.0/users/${steps.user.id}", json: {accountEnabled: true}}
    output: {user: "${with.user}", user_id: "${steps.user.id}", enabled: true, was_disabled: "${!steps.user.accountEnabled}"}

examples:
  sessions are revoked:
    action: identity.revoke_sessions
    settings: {domain: corp.example}
    with: {user: alice}
    exchanges:
      - &alice
        request: {method: GET, path: /v1.0/users/alice@corp.example}
        response: {json: {id: u1, accountEnabled: true, userPrincipalName: alice@corp.example, onPremisesSyncEnabled: null}}
      - request: {method: POST, path: /v1.0/users/u1/revokeSignInSessions, headers: {Content-Type: application/json}}
        response: {json: {value: true}}
    output: {user: alice, user_id: u1}
  an account is disabled:
    action: account.disable
    with: {user: alice@corp.example}
    exchanges: [*alice, {request: {method: PATCH, path: /v1.0/users/u1, json: {accountEnabled: false}}, response: {status: 204}}]
    output: {disabled: true, was_disabled: false}
  a synchronized account:
    action: account.disable
    with: {user: bob@corp.example}
    exchanges: [{request: {method: GET}, response: {json: {id: u2, accountEnabled: true, onPremisesSyncEnabled: true}}}]
    error: unsupported
  an account is enabled:
    action: account.enable
    with: {user: alice@corp.example}
    exchanges: [*alice, {request: {method: PATCH, json: {accountEnabled: true}}, response: {status: 204}}]
    output: {enabled: true}
  users can be read: {action: preflight, exchanges: [{request: {method: GET}, response: {json: {value: []}}}]}
