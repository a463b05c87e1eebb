# Application permissions: User.Read.All, User.RevokeSessions.All, User.EnableDisableAccount.All.
# A revocation can take minutes to spread, and access tokens stay valid until they expire.
integration: entra-id
summary: Sessions and accounts of Microsoft Entra ID
tried_against: No real server. The examples are model-written after Graph's page on revokeSignInSessions.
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
  output: {detail: "users can be read, and a change was not forbidden"}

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
        result: >-
          ${response.json.value.filter(u, !has(steps.name.domain)
            || (coalesce(u.onPremisesDomainName, "").lowerAscii() + ".").startsWith(steps.name.domain + "."))}
      none: &none {when: size(steps.users) == 0, fail: {code: not_found, message: "no user has the name or address ${with.user}"}}
      several: &several
        when: size(steps.users) > 1
        fail:
          code: ambiguous
          message: 'several users have this name; give an id: ${steps.users.map(u, u.id + " (" + u.userPrincipalName + ")").join(", ")}'
      user: &user {result: "${steps.users[0]}"}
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
    output: {user: "${with.user}", user_id: "${steps.user.id}", disabled: true, was_disabled: "${!steps.user.accountEnabled}"}

  account.enable:
    steps:
      name: *name
      users: *users
      none: *none
      several: *several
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
    with: {user: alice@corp.example}
    exchanges: [{request: {method: GET}, response: {json: {value: [*first, *second]}}}]
    error: {code: ambiguous, message: alice@branch.example}
  users can be changed:
    action: preflight
    exchanges: [*alice, &absent {request: {method: POST}, response: {status: 404}}, {request: {method: PATCH}, response: {status: 404}}]
  a permission is missing:
    action: preflight
    exchanges: [*alice, *absent, {request: {method: PATCH}, response: {status: 403}}]
    error: {code: denied, message: User.EnableDisableAccount.All}
