# An action that reads, and a change with its undo, for an invented API. docs/reference/integrations.md explains each field.
# The connection gives the URL and a bearer token.
integration: NAME
summary: The API tokens of NAME
tried_against: No real server yet
error_message: ${response.json.message}

preflight:  # The daily test of a connection. It must change nothing.
  steps:
    me: {method: GET, path: /v1/me}
  output: {detail: "signed in as ${steps.me.name}"}

actions:
  NOUN.list_tokens:
    summary: Lists the active API tokens of a user.
    impact: observe
    parameters:
      user: &user {type: string, about: The user's name.}
    returns:
      ids: {type: list<string>, about: The ids of the tokens.}
    steps:
      tokens:
        method: GET
        path: /v1/users/${with.user}/tokens
        pages: {while: has(response.json.next), query: {cursor: "${response.json.next}"}}
        result: ${response.json.items.filter(token, token.active).map(token, token.id)}
    output: {ids: "${steps.tokens}"}

  NOUN.disable_token:
    summary: Disables one API token of a user.
    impact: contain
    parameters: &of_token
      user: *user
      id: {type: string, about: The token's id.}
    acts_on: {account: [user, id]}
    inverse: NOUN.enable_token
    returns:
      was_disabled: {type: bool, about: Whether it was disabled before.}
    already_done: was_disabled
    steps:  # A new leader repeats the action. So read first, write only what is missing, and read the result back.
      before: &read {method: GET, path: "/v1/users/${with.user}/tokens/${with.id}"}
      disable: {<<: *read, when: steps.before.active, method: PATCH, json: {active: false}}
      after: {<<: *read, poll: {until: "!response.json.active", timeout: 1m}}
    output: {was_disabled: "${!steps.before.active}"}

  NOUN.enable_token:
    summary: Lets a disabled token work again.
    impact: contain
    parameters: *of_token
    steps:
      enable: {<<: *read, method: PATCH, json: {active: true}}
      after: {<<: *read, poll: {until: response.json.active, timeout: 1m}}

examples:  # `cordon integration test` runs these offline.
  the credentials work:
    action: preflight
    exchanges: [{request: {method: GET, path: /v1/me}, response: {json: {name: cordon}}}]
  tokens come in pages:
    action: NOUN.list_tokens
    with: {user: deploy}
    exchanges:
      - {request: {method: GET, path: /v1/users/deploy/tokens}, response: {json: {items: [{id: t1, active: true}], next: p2}}}
      - {request: {method: GET, query: {cursor: p2}}, response: {json: {items: [{id: t2, active: false}]}}}
    output: {ids: [t1]}
  a token is disabled:
    action: NOUN.disable_token
    with: &first {user: deploy, id: t1}
    exchanges:
      - &active {request: {method: GET}, response: {json: {active: true}}}
      - {request: {method: PATCH, json: {active: false}}, response: {status: 204}}
      - {request: {method: GET}, response: {json: {active: false}}}
    output: {was_disabled: false}
  it is enabled again:
    action: NOUN.enable_token
    with: *first
    exchanges: [{request: {method: PATCH, json: {active: true}}, response: {status: 204}}, *active]
