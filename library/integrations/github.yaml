# An app needs: Secret scanning alerts (read), Administration of repositories (write), Members (write).
integration: github
summary: Deploy keys and members of a GitHub organization, and its alerts of secret scanning
tried_against: No real server. The examples are model-written, and checked against GitHub's OpenAPI description.
connection:
  url: {about: the address of the API, default: "https://api.github.com"}
  jwt.key_file: {about: the file with the app's private key}
  jwt.issuer: {about: the app's client id}
  jwt.token_url: {about: "the installation's tokens, as https://api.github.com/app/installations/ID/access_tokens"}
  jwt.send_as: {about: how the JWT is sent, default: header}
calls_per_minute: 80  # An installation has at least 5,000 an hour.
settings:
  organization: {about: the organization's name}
headers: {Accept: application/vnd.github+json, X-GitHub-Api-Version: "2022-11-28"}
error_message: ${coalesce(response.json.errors[0].message, response.json.message)}
errors:
  - when: response.status in [403, 429] && response.headers["x-ratelimit-remaining"] == "0"
    code: rate_limited
    retry_after: ${timestamp(int(response.headers["x-ratelimit-reset"])) - timestamp(call.now)}
  - {when: 'response.status == 403 && response.text.contains("rate limit")', code: rate_limited, retry_after: 1m}

preflight:
  steps:
    member: {method: GET, path: "/orgs/${settings.organization}/members", query: {per_page: 1}, result: "${response.json[0].login}"}
    membership: {method: GET, path: "/orgs/${settings.organization}/memberships/${steps.member}", result: "${response.json.state}"}
  output: {detail: "the memberships of ${settings.organization} can be read. The rights to write were not tested"}

alerts:
  secret_scanning:
    mapping: github
    steps:
      alerts:
        foreach:  # GitHub lists its generic patterns only if they are named.
          in: >-
            [null, "password,ec_private_key,generic_private_key,openssh_private_key,pgp_private_key,rsa_private_key,"
            + "http_basic_authentication_header,http_bearer_authentication_header,mongodb_connection_string,mysql_connection_url,postgres_connection_string"]
          as: types
        method: GET
        path: /orgs/${settings.organization}/secret-scanning/alerts
        query: {sort: updated, direction: desc, per_page: 100, hide_secret: true, secret_type: "${types}"}
        pages:
          while: has(response.links.next) && response.json.exists(a, timestamp(coalesce(a.updated_at, a.created_at)) >= timestamp(with.since))
          url: ${response.links.next}
          max: 1000
        # The id has all that decides the severity, so an alert comes again when that changes. An older server ignores `hide_secret`.
        result: >-
          ${response.json.filter(a, [timestamp(coalesce(a.updated_at, a.created_at))].all(at, at >= timestamp(with.since) && at <= timestamp(with.until)))
            .map(a, {"record": a.merge({"secret": null, "repository": {"full_name": a.repository.full_name}}),
              "id": string(a.repository.id) + "/" + string(a.number) + (coalesce(a.state, "") == "resolved" ? " resolved"
                : coalesce(a.validity, "") == "inactive" ? " inactive" : coalesce(a.publicly_leaked, false) ? " public" : "")})}
    output: {alerts: "${steps.alerts.flatten()}"}

actions:
  github.list_deploy_keys:
    summary: Lists the deploy keys of a repository.
    success: All pages were read.
    impact: observe
    parameters:
      repository: &repository {type: string, pattern: "^[A-Za-z0-9._-]{1,100}$", about: "The repository's name, without the organization."}
    returns:
      keys: {type: list<object>, fields: {id: {type: int}, title: {type: string}, read_only: {type: bool}, key: {type: string}}, about: The keys.}
      truncated: {type: bool, about: Whether some are missing.}
    steps:
      keys: &keys
        method: GET
        path: /repos/${settings.organization}/${with.repository}/keys
        query: {per_page: 100}
        pages: {while: has(response.links.next), url: "${response.links.next}"}
        result: '${response.json.map(k, {"id": k.id, "title": k.title, "read_only": k.read_only, "key": k.key})}'
    output: {keys: "${steps.keys}", truncated: false}

  github.remove_deploy_key:  # It takes the key itself, because GitHub forgets a removed one, and the undo needs it.
    summary: Removes a deploy key from a repository.
    success: The repository does not list the key.
    impact: contain
    acts_on: {resource: [repository, public_key]}
    inverse: github.restore_deploy_key
    already_done: was_absent
    parameters: &of_key
      repository: *repository
      public_key: {type: string, pattern: "^[a-z][a-z0-9@.-]+ [A-Za-z0-9+/=]+$", about: "The key's type and its text, as `github.list_deploy_keys` shows them."}
    returns:
      title: {type: string, optional: true, about: The title that it had.}
      read_only: {type: bool, optional: true, about: Whether it could only read.}
      was_absent: {type: bool, about: Whether the repository did not have this key.}
    steps:
      keys: *keys
      found: &found {result: "${steps.keys.filter(k, k.key == with.public_key)}"}
      remove: {foreach: {in: steps.found, as: key}, method: DELETE, path: "/repos/${settings.organization}/${with.repository}/keys/${key.id}"}
      left: *keys
      check: {when: "steps.left.exists(k, k.key == with.public_key)", fail: {code: not_applied, unknown: true, message: the repository still lists the key}}
    output: {title: "${coalesce(steps.found[0].title)}", read_only: "${coalesce(steps.found[0].read_only)}", was_absent: "${size(steps.found) == 0}"}

  github.restore_deploy_key:
    summary: Adds a deploy key to a repository again.
    success: The repository has the key.
    warning: whoever has this key gets access to the repository
    impact: destroy  # It takes any key, so it must need the approvers.
    parameters:
      <<: *of_key
      title: {type: string, default: Restored by Cordon, about: The key's title.}
      read_only: {type: bool, default: true, about: Whether it may only read.}
    returns:
      id: {type: int, about: The key's new id.}
    steps:
      keys: *keys
      found: *found
      added:
        when: size(steps.found) == 0
        method: POST
        path: /repos/${settings.organization}/${with.repository}/keys
        json: {key: "${with.public_key}", title: "${with.title}", read_only: "${with.read_only}"}
    output: {id: "${coalesce(steps.added, steps.found[0]).id}"}

  github.remove_member:
    summary: Removes a member from the organization, or cancels the invitation.
    success: The user has no membership.
    warning: the user loses teams and private forks, and comes back only by accepting a new invitation. A membership through a team of the enterprise stays
    impact: destroy
    acts_on: {account: user}
    parameters:
      user: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9_-]{0,38}$", about: The user's name on GitHub.}
    returns:
      role: {type: string, about: The role that the user had.}
    steps:
      before: &membership {method: GET, path: "/orgs/${settings.organization}/memberships/${with.user}"}
      remove: {<<: *membership, method: DELETE}
      removed: {<<: *membership, accept: response.status == 404, poll: {until: response.status == 404, every: 2s, timeout: 1m}}
    output: {role: "${steps.before.role}"}

examples:
  the app works:
    action: preflight
    settings: &acme {organization: acme}
    exchanges:
      - {request: {method: GET, path: /orgs/acme/members}, response: {json: [{login: octocat}]}}
      - &member {request: {method: GET, path: /orgs/acme/memberships/octocat}, response: {json: {state: active, role: member}}}
  the limit is used up:
    action: preflight
    settings: *acme
    exchanges: [{request: {method: GET}, response: {status: 403, headers: {x-ratelimit-remaining: "0", x-ratelimit-reset: "1767225900"}}}]
    error: {code: rate_limited, retry_after: 5m}
  pages are read until their alerts are too old, and the secret stays behind:
    action: alerts/secret_scanning
    settings: *acme
    with: {since: "2025-12-31T23:00:00.000Z", until: "2026-01-01T00:00:00.000Z"}
    exchanges:
      - request: {method: GET, query: {hide_secret: true}}
        response:
          headers: &next {Link: '<https://api.example/orgs/acme/secret-scanning/alerts?page=2>; rel="next"'}
          json: [{number: 2, created_at: "2025-12-31T23:30:00Z", secret: x, repository: {id: 7, full_name: acme/shop}}]
      - {request: {method: GET, query: {page: 2}}, response: {headers: *next, json: [{number: 1, created_at: "2025-12-01T00:00:00Z"}]}}
      - {request: {method: GET}, response: {json: []}}
    output: {alerts: [{id: 7/2, record: {secret: null}}]}
  an old alert comes again when its secret becomes public:
    action: alerts/secret_scanning
    settings: *acme
    with: {since: "2025-12-31T23:00:00.000Z", until: "2026-01-01T00:00:00.000Z"}
    exchanges:
      - request: {method: GET, query: {sort: updated}}
        response:
          json: [{number: 1, created_at: "2025-12-01T00:00:00Z", updated_at: "2025-12-31T23:30:00Z", publicly_leaked: true, repository: {id: 7, full_name: acme/shop}}]
      - {request: {method: GET}, response: {json: []}}
    output: {alerts: [{id: 7/1 public}]}
  keys are listed:
    action: github.list_deploy_keys
    settings: *acme
    with: {repository: shop}
    exchanges: [&listed {request: {method: GET, path: /repos/acme/shop/keys}, response: {json: [{id: 5, title: ci, read_only: false, key: ssh-ed25519 AAAA}]}}]
  a key is removed:
    action: github.remove_deploy_key
    settings: *acme
    with: &key {repository: shop, public_key: ssh-ed25519 AAAA}
    exchanges: [*listed, {request: {method: DELETE, path: /repos/acme/shop/keys/5}, response: {status: 204}}, &empty {request: {method: GET}, response: {json: []}}]
    output: {title: ci, read_only: false, was_absent: false}
  a key of which nothing else is known may only read:
    action: github.restore_deploy_key
    settings: *acme
    with: *key
    exchanges: [*empty, {request: {method: POST, json: {key: ssh-ed25519 AAAA, read_only: true}}, response: {status: 201, json: {id: 6}}}]
  a member is removed:
    action: github.remove_member
    settings: *acme
    with: {user: octocat}
    exchanges: [*member, {request: {method: DELETE}, response: {status: 204}}, {request: {method: GET}, response: {status: 404}}]
    output: {role: member}
