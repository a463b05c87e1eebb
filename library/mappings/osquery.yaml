mapping: osquery
summary: Results of osquery's scheduled queries, as events, batches or snapshots; one event for each row
indexed: true
each: >-
  has(record.snapshot) ? record.snapshot.map(row, {'action': 'snapshot', 'columns': row})
  : has(record.diffResults) ? ['added', 'removed'].filter(side, size(coalesce(record.diffResults[side], [])) > 0)
  .map(side, record.diffResults[side].map(row, {'action': side, 'columns': row})).flatten()
  : [record]
rules:
  - when: has(item.columns) && has(record.name)
    let:
      identifier: coalesce(record.hostIdentifier, record.hostname, '')
      uuid: identifier.extract('^[0-9A-Fa-f]{8}-[0-9A-Fa-f-]{27}$')
      row: item.columns
      # In tables of processes and their sockets, `path` and the hashes are those of the program.
      is_process: (has(row.cmdline) || has(row.pid)) && !has(row.target_path)
      file: "{'path': coalesce(row.target_path, row.path), 'hashes': [coalesce(row.sha256), coalesce(row.sha1), coalesce(row.md5)]}"
    class: detection_finding
    evidences:
      # A row does not say who began a connection. `host` is where a login came from, and may be a name or a display.
      - src_endpoint: {ip: "${coalesce(row.local_address, canonical('ip', coalesce(row.host)))}", port: "${row.local_port}"}
        dst_endpoint: {ip: "${row.remote_address}", port: "${row.remote_port}"}
        user: {name: "${coalesce(row.username, row.user)}", uid: "${row.uid}"}
        process:
          pid: ${row.pid}
          name: "${is_process ? coalesce(row.name) : null}"
          cmd_line: "${coalesce(row.cmdline, row.command)}"
          file: "${is_process ? file : null}"
          parent_process: {pid: "${is_process ? coalesce(row.parent) : null}"}
        file: "${is_process ? null : file}"
    event:
      activity_id: "${item.action == 'removed' ? 3 : 1}"
      time: "${coalesce(record.unixTime, record['@timestamp'])}"
      # osquery does not rate its results. Triggers select by the query's name.
      severity_id: 1
      finding_info:
        uid: "${sha256(toJson([identifier, record.name, item.columns]))}"
        title: ${record.name}
        analytic: {type_id: 1, name: "${record.name}"}
        attacks: []
      device:
        hostname: "${coalesce(record.decorations.hostname, record.hostname, uuid == null && identifier != '' ? identifier : null)}"
        uid: ${uuid}
      metadata: {product: {name: osquery}}
      unmapped: >-
        ${record.merge({'name': null, 'snapshot': null, 'diffResults': null, 'action': coalesce(item.action), 'columns': item.columns})}

examples:
  - name: an event, a snapshot and a batch
    origin: model-written after the page "Logging" of osquery's documentation; the batch without a source
    input: |
      {"name":"listening","hostIdentifier":"web-1","unixTime":"1772442000","action":"added","columns":{"port":"4444"}}
      {"name":"users","hostIdentifier":"0b0e5e1c-7a52-4c0f-9d55-3f1f6f0e2a11","unixTime":1772442000,"action":"snapshot","snapshot":[{"uid":"0"},{"uid":"33"}]}
      {"name":"listening","hostname":"web-1","diffResults":{"added":"","removed":[{"port":"4444"}]}}
    events:
      - {activity_id: 1, time: 1772442000000, device: {hostname: web-1}, finding_info: {title: listening}, unmapped: {columns: {port: "4444"}}}
      - {device: {uid: 0b0e5e1c-7a52-4c0f-9d55-3f1f6f0e2a11, hostname: null}}
      - {unmapped: {columns: {uid: "33"}}}
      - {activity_id: 3}
  - name: decorations at the top level
    origin: model-written after osquery's source
    input: {name: users, hostIdentifier: 0b0e5e1c-7a52-4c0f-9d55-3f1f6f0e2a11, hostname: web-1, action: added, columns: {uid: "0"}}
    events: [{device: {hostname: web-1}}]
  - name: a time in milliseconds
    origin: model-written
    input: {name: users, unixTime: 1772442000250, action: added, columns: {uid: "0"}}
    events: [{time: 1772442000250}]
  - name: a process with its socket, and a changed file
    origin: model-written
    input: |
      {"name":"sockets","action":"added","columns":{"pid":"4242","path":"/tmp/x","remote_address":"203.0.113.9","local_address":"0.0.0.0"}}
      {"name":"files","action":"added","columns":{"target_path":"/etc/passwd","sha256":"","md5":"0cc175b9c0f1b6a831c399e269772661"}}
    events:
      - evidences: [{process: {pid: 4242, file: {path: /tmp/x}}, dst_endpoint: {ip: 203.0.113.9}, src_endpoint: null, file: null}]
      - evidences: [{file: {path: /etc/passwd, hashes: [{algorithm_id: 1}]}, process: null}]
  - name: fields that the mapping does not know are kept
    origin: model-written
    input: {name: q, epoch: 7, snapshot: [{a: b}]}
    events: [{unmapped: {epoch: 7, action: snapshot, columns: {a: b}, snapshot: null}}]
