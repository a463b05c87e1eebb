# An API key cannot end the sessions of others, so an administrator signs in.
# Refresh tokens belong to the OAuth plugins and are not revoked.
integration: glewlwyd
summary: Sessions and accounts of the identity provider Glewlwyd
tried_against: Glewlwyd 2.7. The examples are model-written after its answers.
connection:
  url: {about: "the server, as https://HOST/api"}
settings:
  user: {about: an account with the scope g_admin, default: admin}
  cookie: {about: "`session_key` of glewlwyd.conf", default: GLEWLWYD2_SESSION_ID}
secrets:
  password: {about: the password of that account}

login:
  method: POST
  path: /auth
  json: {username: "${settings.user}", password: "${secrets.password}"}
  answer: text
  result: ${response.cookies[settings.cookie]}
logout: {method: DELETE, path: /auth}
headers: {Cookie: "${settings.cookie}=${secrets.session}"}

preflight:
  steps:
    user: {method: GET, path: "/user/${settings.user}"}
  output: {detail: "${steps.user.username} is signed in and can read accounts"}

actions:
  identity.revoke_sessions:
    steps:
      user: &user {method: GET, path: "/user/${with.user}"}
      before: &sessions
        method: GET
        path: /delegate/${steps.user.username}/profile/session
        query: {limit: 500}
        pages: {while: size(response.json) == 500, query: {offset: "${pages.count * 500}"}}
        result: ${response.json.filter(s, s.enabled).map(s, s.session_hash)}
      end:
        foreach: {in: steps.before, as: hash}
        method: DELETE
        path: /delegate/${steps.user.username}/profile/session/${hash}
        accept: response.status in [404, 500]  # The other sessions must end all the same.
      after: *sessions
      verify:
        when: steps.after.exists(hash, hash in steps.before)
        fail: {code: incomplete, message: some sessions are still open}
    output: {user: "${with.user}", user_id: "${steps.user.username}", revoked: "${size(steps.before)}"}

  account.disable:
    steps:
      user: *user
      write:  # PUT replaces the whole account.
        when: steps.user.enabled
        method: PUT
        path: /user/${steps.user.username}
        json: '${steps.user.merge({"enabled": false})}'
      after: *user
      verify: {when: steps.after.enabled, fail: {code: refused, message: the account is still enabled; its backend cannot disable it}}
    output: {user: "${with.user}", disabled: true, was_disabled: "${!steps.user.enabled}"}

  account.enable:
    steps:
      user: *user
      write:
        when: "!steps.user.enabled"
        method: PUT
        path: /user/${steps.user.username}
        json: '${steps.user.merge({"enabled": true})}'
      after: *user
      verify: {when: "!steps.after.enabled", fail: {code: refused, message: the account is still disabled}}
    output: {user: "${with.user}", enabled: true, was_disabled: "${!steps.user.enabled}"}

examples:
  open sessions are ended:
    action: identity.revoke_sessions
    with: {user: alice}
    exchanges:
      - &login
        request: {method: POST, path: /auth, json: {username: admin, password: <password>}}
        response: {headers: {Set-Cookie: GLEWLWYD2_SESSION_ID=sPCAJGpiPSWIxWqEJ1dSh3A65KhFHgQ9mV8ejwr8O9eKFtYdpNlFvHARHiULmpDuPJMK7XWRkoToc4veTtrRxo7t2aS701WmJnY7BsGTdxAwjXr5txkLDbXE0YBkEDQQ; Path=/; HttpOnly}}
      - &enabled
        request: {method: GET, path: /user/alice, headers: {Cookie: GLEWLWYD2_SESSION_ID=sPCAJGpiPSWIxWqEJ1dSh3A65KhFHgQ9mV8ejwr8O9eKFtYdpNlFvHARHiULmpDuPJMK7XWRkoToc4veTtrRxo7t2aS701WmJnY7BsGTdxAwjXr5txkLDbXE0YBkEDQQ}}
        response: {json: {username: alice, scope: [g_profile], enabled: true}}
      - request: {method: GET, path: /delegate/alice/profile/session}
        response: {json: [{session_hash: &hash hn4ssE9aBNy/9WSUBpejynOqvylAlV+ibKc2wTgEJTA=, enabled: true}, {session_hash: xEW2Te5kggZn2ozgifHWcIBZxptyFF8Nl0wAvKfGeLQ=, enabled: false}]}
      - {request: {method: DELETE, path: /delegate/alice/profile/session/hn4ssE9aBNy%2F9WSUBpejynOqvylAlV%2BibKc2wTgEJTA%3D}, response: {}}
      - {request: {method: GET}, response: {json: [{session_hash: *hash, enabled: false}]}}
      - &logout {request: {method: DELETE, path: /auth}, response: {}}
    output: {revoked: 1}
  an unknown user:
    action: identity.revoke_sessions
    with: {user: nobody}
    exchanges: [*login, {request: {method: GET}, response: {status: 404}}, *logout]
    error: not_found
  a disabled account keeps its scopes:
    action: account.disable
    with: {user: alice}
    exchanges:
      - *login
      - *enabled
      - {request: {method: PUT, path: /user/alice, json: {scope: [g_profile], enabled: false}}, response: {}}
      - &disabled {request: {method: GET}, response: {json: {username: alice, scope: [g_profile], enabled: false}}}
      - *logout
    output: {disabled: true, was_disabled: false}
  an account is enabled:
    action: account.enable
    with: {user: alice}
    exchanges: [*login, *disabled, {request: {method: PUT, json: {enabled: true}}, response: {}}, *enabled, *logout]
    output: {enabled: true, was_disabled: true}
  the administrator signs in:
    action: preflight
    exchanges: [*login, {request: {method: GET, path: /user/admin}, response: {json: {username: admin}}}, *logout]
