# Jira's search lags by seconds. So Cordon waits before it tries again to create an issue that may exist.
integration: jira
summary: Incidents as issues of Jira Cloud
tried_against: No real server. The examples and the tests' mock are model-written after the operations and types of Jira's REST API, version 2.
connection:
  url: {about: "https://SITE.atlassian.net, or for a scoped token https://api.atlassian.com/ex/jira/CLOUD-ID"}
  user: {about: the mail address of the account}
  password_file: {about: its API token}
settings:
  project: {about: the key of the project}
  issue_type: {about: the name of the issue type, default: Task}
  close_transition: {about: the name of the transition that closes an issue, default: Done}
  verdicts:
    about: the verdict for each resolution of an issue that is closed in Jira, in lower case; any other is `inconclusive`
    default: {true positive: true_positive, false positive: false_positive, benign: benign, duplicate: duplicate}
  fields: {about: more fields of a new issue, default: {}}
error_message: ${coalesce(response.json.errorMessages[0], response.json.errors)}
errors:  # With a bad token, Jira answers as it would to an anonymous visitor.
  - when: coalesce(response.headers["x-seraph-loginreason"], "").contains("AUTHENTICATED_FAILED")
    code: unauthorized
    message: Jira does not accept the API token; it may have expired

preflight:
  steps:
    me: {method: GET, path: /rest/api/2/myself}
    project: {method: GET, path: "/rest/api/2/project/${settings.project}"}
    type:
      when: steps.project.issueTypes.all(t, t.name != settings.issue_type)
      fail: {code: not_found, message: "set `issue_type` to one of ${steps.project.issueTypes.map(t, t.name)}"}
    lacking:
      method: GET
      path: /rest/api/2/mypermissions
      query: {projectKey: "${settings.project}", permissions: "CREATE_ISSUES,ADD_COMMENTS,TRANSITION_ISSUES"}
      result: ${["CREATE_ISSUES", "ADD_COMMENTS", "TRANSITION_ISSUES"].filter(name, !response.json.permissions[name].havePermission)}
    allowed: {when: size(steps.lacking) > 0, fail: {code: denied, message: "the account lacks the permissions ${steps.lacking}"}}
  output: {detail: "${steps.me.displayName} may create, comment on and close issues of ${steps.project.name}"}

actions:
  incident.open:
    steps:
      site:  # A scoped token works only at Atlassian's gateway, which serves no pages.
        method: GET
        path: /rest/api/2/serverInfo
        answer: text
        accept: response.status >= 300  # A ticket without a link is better than none.
        result: '${coalesce(response.json.baseUrl, call.origin == "https://api.atlassian.com" ? null : call.origin)}'
      found:
        method: GET
        path: /rest/api/2/search/jql
        query: {jql: "labels = ${toJson(with.dedupe_key)} ORDER BY created ASC", fields: summary, maxResults: 1}
        result: ${response.json.issues}
      text:
        result: |-
          Severity: ${with.severity}
          ${coalesce(with.description, "")}
          ${coalesce(with.observables, []).map(o, o.type + ": " + o.value).join("\n")}
      title_length:  # Jira takes 255 units of UTF-16, of which an emoji needs two.
        result: '${with.title.matches("[\\x{10000}-\\x{10FFFF}]") ? 115 : 200}'
      fields:
        result:
          project: {key: "${settings.project}"}
          issuetype: {name: "${settings.issue_type}"}
          summary: '${with.incident}: ${with.title.replace("\n", " ").replace("\r", " ").truncate(steps.title_length)}'
          # Without `noformat`, an attacker's text could become links and images.
          description: '{noformat}${steps.text.replace("{", "{ ").truncate(30000)}{noformat}'
          labels: ${coalesce(settings.fields.labels, []) + [with.dedupe_key, with.category]}
      create:
        when: size(steps.found) == 0
        method: POST
        path: /rest/api/2/issue
        json: {fields: "${settings.fields.merge(steps.fields)}"}
      issue: {result: "${coalesce(steps.create, steps.found[0]).key}"}
    output: {id: "${steps.issue}", url: '${steps.site == null ? null : steps.site + "/browse/" + steps.issue}'}

  incident.update:
    steps:
      closed:
        when: coalesce(with.reopens, false)
        method: GET
        path: /rest/api/2/issue/${with.incident}
        query: {fields: status, expand: transitions}
      ways_back:
        when: steps.closed != null && steps.closed.fields.status.statusCategory.key == "done"
        result: ${["new", "indeterminate"].map(category, steps.closed.transitions.filter(t, t.to.statusCategory.key == category)).flatten()}
      reopen:  # A workflow without such a transition still gets the comment.
        when: size(coalesce(steps.ways_back, [])) > 0
        method: POST
        path: /rest/api/2/issue/${with.incident}/transitions
        json: {transition: {id: "${steps.ways_back[0].id}"}}
        errors: [{when: response.status == 200, code: bad_answer, message: Jira confirms a transition with 204}]
      mark: {result: "cordon-${sha256(call.key + with.note).truncate(12)}"}  # A repeated call finds its comment.
      is_written:
        method: GET
        path: /rest/api/2/issue/${with.incident}/comment
        query: {orderBy: -created, maxResults: 50}
        result: ${response.json.comments.exists(c, c.body.contains(steps.mark))}
      comment:
        when: "!steps.is_written"
        method: POST
        path: /rest/api/2/issue/${with.incident}/comment
        json: {body: '{noformat}${with.note.replace("{", "{ ").truncate(30000)}{noformat} ${steps.mark}'}
        result: ${response.json.id}
      issue:
        when: with.status == "closed"
        method: GET
        path: /rest/api/2/issue/${with.incident}
        query: {fields: status, expand: transitions}
      transitions:
        when: with.status == "closed" && steps.issue.fields.status.statusCategory.key != "done"
        result: ${steps.issue.transitions.filter(t, t.name.lowerAscii() == settings.close_transition.lowerAscii())}
      check:
        when: steps.transitions == []
        fail: {code: refused, message: "set `close_transition` to one of ${steps.issue.transitions.map(t, t.name)}"}
      close:
        when: steps.transitions != null
        method: POST
        path: /rest/api/2/issue/${with.incident}/transitions
        json: {transition: {id: "${steps.transitions[0].id}"}}
        errors: [{when: response.status == 200, code: bad_answer, message: Jira confirms a transition with 204}]

  incident.changes:
    steps:
      comments:
        method: GET
        path: /rest/api/2/issue/${with.id}/comment
        query: {orderBy: -created, maxResults: 100}
        result: >-
          ${response.json.comments.filter(c, has(c.author.accountId) && !c.body.matches("cordon-[0-9a-f]{12}\\s*$"))
            .map(c, {"id": "comment " + c.id, "kind": "commented", "user": c.author.accountId, "name": coalesce(c.author.displayName, ""), "text": c.body, "at": c.created})}
      issue: {method: GET, path: "/rest/api/2/issue/${with.id}", query: {fields: "status,resolution,creator", expand: changelog}}
      category: {result: "${steps.issue.fields.status.statusCategory.key}"}
      moves: {result: '${steps.issue.changelog.histories.filter(h, h.items.exists(i, i.field == "status"))}'}
      last:  # Only the move to the present status counts, unless Cordon's own account has made it.
        result: >-
          ${steps.moves.filter(h, steps.moves.all(other, int(other.id) <= int(h.id)) && steps.category in ["indeterminate", "done"]
            && has(h.author.accountId) && h.author.accountId != steps.issue.fields.creator.accountId)}
    output:
      changes: >-
        ${steps.comments + steps.last.map(h, {"id": "status " + h.id, "kind": steps.category == "done" ? "closed" : "acknowledged",
          "user": h.author.accountId, "name": coalesce(h.author.displayName, ""),
          "verdict": coalesce(settings.verdicts[coalesce(steps.issue.fields.resolution.name, "").lowerAscii()], "inconclusive")})}

examples:
  a comment and a closure come back, and Cordon's own comment does not:
    action: incident.changes
    settings: {project: SEC}
    with: {id: SEC-4821}
    exchanges:
      - request: {method: GET, path: /rest/api/2/issue/SEC-4821/comment}
        response:
          json:
            comments:
              - {id: "12", body: Our own scanner, created: "2026-01-01T00:00:00.000+0000", author: &ann {accountId: 5b10a2844c20165700ede21g, displayName: Ann}}
              - {id: "11", body: "{noformat}acknowledged{noformat} cordon-543f03577d70", author: &own {accountId: 5b10ac8d82e05b22cc7d4ef5}}
      - request: {method: GET, query: {expand: changelog}}
        response:
          json:
            fields: {status: {statusCategory: {key: done}}, resolution: {name: False Positive}, creator: *own}
            changelog: {histories: [{id: "102", author: *ann, items: [{field: status}]}, {id: "99", author: *own, items: [{field: status}]}]}
    output: {changes: [{id: comment 12, kind: commented, text: Our own scanner}, {id: status 102, kind: closed, verdict: false_positive}]}
  an issue is reopened:
    action: incident.update
    settings: {project: SEC}
    with: {incident: SEC-4821, note: Reopened, status: open, reopens: true}
    exchanges:
      - request: {method: GET}
        response: {json: {fields: {status: {statusCategory: {key: done}}}, transitions: [{id: "11", to: {statusCategory: {key: new}}}]}}
      - {request: {method: POST, json: {transition: {id: "11"}}}, response: {status: 204}}
      - {request: {method: GET}, response: {json: {comments: []}}}
      - {request: {method: POST, path: /rest/api/2/issue/SEC-4821/comment}, response: {status: 201, json: {id: "13"}}}
  a new issue:
    action: incident.open
    settings: &settings {project: SEC}
    with: &incident {incident: INC-1, dedupe_key: cordon-8b6ae1c7-INC-1, title: Ransomware, category: malware, severity: high}
    exchanges:
      - {request: {method: GET, path: /rest/api/2/serverInfo}, response: {status: 404, body: <html>}}
      - request: {method: GET, path: /rest/api/2/search/jql, query: {jql: labels = "cordon-8b6ae1c7-INC-1" ORDER BY created ASC}}
        response: {json: {issues: []}}
      - request: {method: POST, json: {fields: {project: {key: SEC}, summary: "INC-1: Ransomware", labels: [cordon-8b6ae1c7-INC-1, malware]}}}
        response: {status: 201, json: {key: SEC-4821}}
    output: {id: SEC-4821, url: "https://api.example/browse/SEC-4821"}
  a repeat finds the issue, and links to the site:
    action: incident.open
    settings: *settings
    with: *incident
    exchanges:
      - &site {request: {method: GET}, response: {json: {baseUrl: "https://corp.atlassian.net"}}}
      - {request: {method: GET}, response: {json: {issues: [{key: SEC-4821}]}}}
    output: {id: SEC-4821, url: "https://corp.atlassian.net/browse/SEC-4821"}
  an issue is closed:
    action: incident.update
    settings: *settings
    with: {incident: SEC-4821, note: Restored, status: closed}
    exchanges:
      - {request: {method: GET, path: /rest/api/2/issue/SEC-4821/comment}, response: {json: {comments: []}}}
      - {request: {method: POST, path: /rest/api/2/issue/SEC-4821/comment}, response: {status: 201, json: {id: "1048213"}}}
      - request: {method: GET}
        response: {json: {fields: {status: {statusCategory: {key: new}}}, transitions: [{id: "31", name: Done}]}}
      - {request: {method: POST, json: {transition: {id: "31"}}}, response: {status: 204}}
  issues can be written:
    action: preflight
    settings: *settings
    exchanges:
      - &me {request: {method: GET}, response: {json: {displayName: Cordon}}}
      - &project {request: {method: GET, path: /rest/api/2/project/SEC}, response: {json: {name: Security, issueTypes: [{name: Task}]}}}
      - request: {method: GET, path: /rest/api/2/mypermissions}
        response: {json: {permissions: {CREATE_ISSUES: &has {havePermission: true}, ADD_COMMENTS: *has, TRANSITION_ISSUES: *has}}}
  the account may not create issues:
    action: preflight
    settings: *settings
    exchanges:
      - *me
      - *project
      - {request: {method: GET}, response: {json: {permissions: {CREATE_ISSUES: {havePermission: false}, ADD_COMMENTS: *has, TRANSITION_ISSUES: *has}}}}
    error: {code: denied, message: CREATE_ISSUES}
  an expired token is not an empty search:
    action: incident.open
    settings: *settings
    with: *incident
    exchanges: [*site, {request: {method: GET}, response: {headers: {X-Seraph-LoginReason: AUTHENTICATED_FAILED}, json: {issues: []}}}]
    error: unauthorized
