# It overwrites the vSphere VM that is named like the host.
integration: veeam
summary: Restores a whole VM to its original location, by Veeam Backup & Replication
tried_against: No real server. The examples are model-written after Veeam's OpenAPI description, version 1.1-rev0.
connection:
  url: {about: "the server, as https://HOST:9419"}
settings:
  user: {about: an account that may restore VMs}
  power_up: {about: whether the restored VM is started, default: true}
secrets:
  password: {about: the password of that account}

login:
  method: POST
  path: /api/oauth2/token
  headers: {x-api-version: &version 1.1-rev0}
  form: {grant_type: password, username: "${settings.user}", password: "${secrets.password}"}
  result: ${response.json.access_token}
headers: {Authorization: "Bearer ${secrets.session}", x-api-version: *version}
error_message: ${response.json.message}

preflight:
  steps:
    points: {method: GET, path: /api/v1/objectRestorePoints, query: {limit: 1}}
    objects: {method: GET, path: /api/v1/backupObjects, query: {limit: 1}, result: "${response.json.data}"}
    sessions: {method: GET, path: /api/v1/sessions, query: {typeFilter: RestoreVm, limit: 1}, result: "${response.json.data}"}
    none: {when: steps.points.pagination.total == 0, fail: {code: not_found, message: the account sees no restore point}}
  output: {detail: "${steps.points.pagination.total} restore points, and the sessions, can be read; no restore was tried"}

actions:
  backup.restore:
    steps:
      whole: {when: has(with.paths), fail: {code: unsupported, message: only whole VMs are restored; leave out `paths`}}
      objects:
        method: GET
        path: /api/v1/backupObjects
        query: {nameFilter: "${with.host}", limit: 200}
        pages: &pages {while: size(response.json.data) == 200, query: {skip: "${pages.count * 200}"}}
        result: ${response.json.data.filter(o, o.name.lowerAscii() == with.host.lowerAscii())}
      several:
        when: size(steps.objects.map(o, o.id).distinct()) > 1
        fail: {code: ambiguous, message: "several VMs are named ${with.host}; restore it in Veeam"}
      points:
        when: size(steps.objects) > 0
        method: GET
        path: /api/v1/objectRestorePoints
        query: {backupObjectIdFilter: "${steps.objects[0].id}", orderColumn: CreationTime, orderAsc: false, limit: 200}
        pages: *pages
        result: ${response.json.data.filter(p, p.name == steps.objects[0].name && timestamp(p.creationTime) <= timestamp(with.point))}
      none:
        when: size(coalesce(steps.points, [])) == 0
        fail: {code: not_found, message: "${with.host} has no restore point at or before ${with.point}"}
      # A new leader repeats the call, and must not restore twice. A session does not say which point it restores.
      recent:
        method: GET
        path: /api/v1/sessions
        query: {typeFilter: RestoreVm, nameFilter: "*${steps.objects[0].name}*", limit: 200}
        pages: *pages
        result: >-
          ${response.json.data.filter(s, steps.objects[0].name in s.name.split(" ") && (s.state != "Stopped"
            || s.result.result != "Failed" && timestamp(call.now) - timestamp(s.endTime) < duration("6h")))}
      repeated:
        when: size(steps.recent) > 0
        fail:
          code: in_progress
          unknown: true
          message: the session ${steps.recent[0].id} restores this VM or did so within 6h; check it in Veeam, and settle the task
      start:
        method: POST
        path: /api/v1/restore/vmRestore/vmware/
        json: {type: OriginalLocation, objectRestorePointId: "${steps.points[0].id}", powerUp: "${settings.power_up}", reason: "Cordon ${call.key}"}
        result: ${response.json.id}
      session:
        method: GET
        path: /api/v1/sessions/${steps.start}
        poll: {until: response.json.state == "Stopped", every: 15s, timeout: 24h}
        result: ${response.json.result}
      verify:
        when: steps.session.result != "Success" || coalesce(steps.session.isCanceled, false)
        fail: {code: incomplete, unknown: true, message: "the session ${steps.start} ended with ${steps.session}"}
    output: {host: "${with.host}", restored_from: "${timestamp(steps.points[0].creationTime)}", job: "${steps.start}"}

examples:
  the last point before the attack, while the token expires:
    action: backup.restore
    settings: &settings {user: cordon}
    with: &restore {host: files-1, point: "2025-12-31T00:00:00Z"}
    exchanges:
      - &login
        request: {method: POST, path: /api/oauth2/token, form: {password: <password>}}
        response:
          json:
            access_token: "-HfgFqLDFnyj34PlNG0bBhoL7BBVzkW3KbGB.jeeGv-HW3qWzLLp_6-3W_xRKsOA_6FEIxicKcZ1XIZX6FYLbfvVhIBAOCPBYlT8\
              PEmy6NhKR76g2pzH1BqCa2886Cm2wDF_RSvWQ0oObS4vBg_aKSAzk7qdsG7BwsPRdwjISkd1tLZhPg3foUnlNoOE9IpzzcVAncaK\
              MkMjU4RxmJp7c6ztN.qu1WAiRN8hZwF-XA8vaC7F-gL9WLfemnomS2tmNbPZd_ZSOkLYyc4byttZEb4h4AApRbpul1IwV46GSprDQZFL"
      - &objects
        request:
          method: GET
          path: /api/v1/backupObjects
          headers:
            Authorization: "Bearer -HfgFqLDFnyj34PlNG0bBhoL7BBVzkW3KbGB.jeeGv-HW3qWzLLp_6-3W_xRKsOA_6FEIxicKcZ1XIZX6FYLbfvVhIBAOCPBYlT8\
              PEmy6NhKR76g2pzH1BqCa2886Cm2wDF_RSvWQ0oObS4vBg_aKSAzk7qdsG7BwsPRdwjISkd1tLZhPg3foUnlNoOE9IpzzcVAncaK\
              MkMjU4RxmJp7c6ztN.qu1WAiRN8hZwF-XA8vaC7F-gL9WLfemnomS2tmNbPZd_ZSOkLYyc4byttZEb4h4AApRbpul1IwV46GSprDQZFL"
        response: {json: {data: [{id: 2d387ab9-8437-45f5-a8a8-7b031a086256, name: FILES-10}, {id: f1584b99-5a47-4098-aad7-5bb8d29e9734, name: FILES-1}]}}
      - &points
        request: {method: GET, query: {backupObjectIdFilter: f1584b99-5a47-4098-aad7-5bb8d29e9734}}
        response:
          json:
            data:
              - {id: 2e659f21-ba3c-41b0-b4c2-760a9d4e798f, name: FILES-1, creationTime: "2025-12-31T23:00:00+01:00"}
              - {id: 755f85c2-723b-4393-81c7-379a604160d8, name: FILES-1, creationTime: "2025-12-30T23:00:00+01:00"}
      - &idle {request: {method: GET, path: /api/v1/sessions}, response: {json: {data: []}}}
      - &start {request: {method: POST, json: {objectRestorePointId: 755f85c2-723b-4393-81c7-379a604160d8}}, response: {status: 201, json: {id: 8ddf8780-39b7-4767-84a5-bcf4f0c4f65e}}}
      - {request: {method: GET, path: /api/v1/sessions/8ddf8780-39b7-4767-84a5-bcf4f0c4f65e}, response: {json: {state: Working}}}
      - {request: {method: GET}, response: {status: 401}}
      - *login
      - {request: {method: GET}, response: {json: {state: Stopped, result: {result: Success}}}}
    output: {restored_from: "2025-12-30T22:00:00Z", job: 8ddf8780-39b7-4767-84a5-bcf4f0c4f65e}
  a repeat starts no second restore:
    action: backup.restore
    settings: *settings
    with: *restore
    exchanges: [*login, *objects, *points, {request: {method: GET}, response: {json: {data: [{id: 8ddf8780-39b7-4767-84a5-bcf4f0c4f65e, name: FILES-1, state: Working}]}}}]
    error: {code: in_progress, unknown: true}
  a failed restore may have overwritten disks:
    action: backup.restore
    settings: *settings
    with: *restore
    exchanges: [*login, *objects, *points, *idle, *start, {request: {method: GET}, response: {json: {state: Stopped, result: {result: Failed}}}}]
    error: {code: incomplete, unknown: true}
  restore points can be read:
    action: preflight
    settings: *settings
    exchanges: [*login, {request: {method: GET}, response: {json: {pagination: {total: 4200}}}}, {request: {method: GET}, response: {json: {data: []}}}, *idle]
