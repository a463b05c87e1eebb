# Ends an intrusion on all its hosts and accounts together: keeps evidence, closes each way back, and verifies that on the hosts.
# `cordon incident contain` fills its inputs from the incident's proposal.
playbook: contain
version: 2
info: {category: containment, impact: 80, owner: soc, description: Close every way back of an intruder}
inputs:
  incident:  {type: string, min: 1}
  proposal:  {type: sha256}
  hosts:     {type: list<host>, distinct: true}
  items:     {type: list<json>}                   # each has number, id, step, hosts, parameters and why
  log_hosts: {type: list<string>, default: []}
  log_days:  {type: int, default: 7, min: 1}
  files:     {type: list<json>, default: []}      # each has host and paths
  secret_files: {type: list<json>, default: []}   # the same, for files that a host may hand out only against signatures
  watch:     {type: duration, default: 30d}       # also how long blocks and isolations last
limits:
  timeout: 8h
  concurrency: {key: "${inputs.incident}", max: 1, on_conflict: refuse}
targets:
  all:     {hosts: "${inputs.hosts}", allow_empty: true}
  reached: {within: all, hosts: "${inputs.log_hosts}"}
let:
  orders: 'inputs.items.map(i, i.hosts.map(h, {"host": h, "step": i.step, "number": i.number, "why": i.why})).flatten()'
  given: inputs.items[order.number].parameters
defaults:
  on_hosts:                   # a failure stops nothing else, and `verify` names it
    strategy: {fail_when: &all_failed "total > 0 && failed + unknown == total"}
    retry: {max: 10, initial: 1s, factor: 1, when: 'error.code == "start_too_late"'}
    timeout: {queue: 1m}
    on_failure: continue
steps:
  keep_logs:
    targets: reached
    do: host.collect
    with: {logs: [security, system, audit], within: "${inputs.log_days}d", max_bytes: 200MiB}
    timeout: &soon {attempt: 5m}
  keep_files:
    targets: all
    foreach: {in: inputs.files, as: kept, host: kept.host}
    do: file.collect
    with: {paths: "${kept.paths}", max_bytes: 200MiB, missing: allow}
    timeout: *soon
  keep_programs:
    targets: all
    foreach: {in: "orders.filter(o, o.step == 'processes')", as: order, host: order.host}
    do: file.collect
    with: {processes: "${given.processes}", max_bytes: 200MiB, missing: allow}
    timeout: *soon
  keep_record:                # it can be large, so no removal waits for it
    needs: [keep_logs.done, keep_files.done, keep_programs.done]
    targets: reached
    when: coalesce(target.facts.recorder.since_ms) != null
    do: host.collect
    with: {logs: [record], max_bytes: 300MiB}
    timeout: *soon
  # People approve all stages at once. Each host first locks the intruder out, then removes what refers to a file,
  # then the files, and last the processes, which nothing can start again by then.
  addresses: &removal
    needs: [keep_logs.done, keep_files.done, keep_programs.done]
    targets: all
    foreach: {in: "orders.filter(o, o.step == 'addresses')", as: order, host: order.host}
    strategy: {stage: 1}
    do: net.block
    with: {address: "${given.address}", ttl: "${inputs.watch}"}
  isolations:
    <<: *removal
    foreach: {in: "orders.filter(o, o.step == 'isolations')", as: order, host: order.host}
    strategy: {stage: 1}
    do: host.isolate
    with: {ttl: "${inputs.watch}"}
  keys:
    <<: *removal
    foreach: {in: "orders.filter(o, o.step == 'keys')", as: order, host: order.host}
    strategy: {stage: 1}
    do: ssh_key.remove
    with: {user: "${given.user}", fingerprint: "${given.fingerprint}"}
  accounts:
    <<: *removal
    foreach: {in: "orders.filter(o, o.step == 'accounts')", as: order, host: order.host}
    strategy: {stage: 1}
    do: account.disable
    with: {user: "${given.user}"}
  traits:
    <<: *removal
    foreach: {in: "orders.filter(o, o.step == 'traits')", as: order, host: order.host}
    strategy: {stage: 1}
    do: file.quarantine
    with: {path: "${given.path}", sha256: "${given.sha256}", only: "${given.only}", secrets: "${given.secrets}"}
  units:
    <<: *removal
    foreach: {in: "orders.filter(o, o.step == 'units')", as: order, host: order.host}
    strategy: {stage: 2}
    do: service.disable
    with: {unit: "${given.unit}"}
  lines:
    <<: *removal
    foreach: {in: "orders.filter(o, o.step == 'lines')", as: order, host: order.host}
    strategy: {stage: 2}
    do: service.disable
    with: {path: "${given.path}", text: "${given.text}", secrets: "${given.secrets}"}
  links:
    <<: *removal
    foreach: {in: "orders.filter(o, o.step == 'links')", as: order, host: order.host}
    strategy: {stage: 3}
    do: file.quarantine
    with: {path: "${given.path}", target: "${given.target}", secrets: "${given.secrets}"}
  files:
    <<: *removal
    foreach: {in: "orders.filter(o, o.step == 'files')", as: order, host: order.host}
    strategy: {stage: 3}
    do: file.quarantine
    with: {path: "${given.path}", sha256: "${given.sha256}", secrets: "${given.secrets}"}
  processes:
    <<: *removal
    foreach: {in: "orders.filter(o, o.step == 'processes')", as: order, host: order.host}
    strategy: {stage: 4}
    do: process.kill
    with: {processes: "${given.processes}", signal: KILL}
  keep_secrets:               # as the last stage, so that its signatures are given with the others and hold no removal back
    <<: *removal
    foreach: {in: inputs.secret_files, as: kept, host: kept.host}
    strategy: {stage: 4}
    do: file.collect
    with: {paths: "${kept.paths}", max_bytes: 200MiB, missing: allow}
    timeout: *soon
  # At providers, what was added goes first, because some refuse to change a disabled account. Sessions end last.
  access_keys: &call
    when: inputs.items.exists(i, i.step == 'access_keys')
    needs: [keep_logs.done, keep_files.done, keep_programs.done]
    foreach: {in: "inputs.items.filter(i, i.step == 'access_keys')", as: order}
    do: aws.disable_key
    with: {connection: "${given.connection}", key_id: "${given.key_id}"}
    strategy: {stage: 1, fail_when: *all_failed}
    retry: {max: 3, initial: 2s, when: 'error.code in ["rate_limited", "unavailable", "unreachable"]'}
    on_failure: continue
  disabled_access:
    <<: *call
    when: inputs.items.exists(i, i.step == 'disabled_access')
    foreach: {in: "inputs.items.filter(i, i.step == 'disabled_access')", as: order}
    do: identity.disable_access
    with: &access {connection: "${given.connection}", user: "${given.user}", kind: "${given.kind}", id: "${given.id}"}
  deleted_access:
    <<: *call
    when: inputs.items.exists(i, i.step == 'deleted_access')
    foreach: {in: "inputs.items.filter(i, i.step == 'deleted_access')", as: order}
    do: identity.delete_access
    with: *access
  provider_accounts:
    <<: *call
    when: inputs.items.exists(i, i.step == 'provider_accounts')
    foreach: {in: "inputs.items.filter(i, i.step == 'provider_accounts')", as: order}
    strategy: {stage: 2, fail_when: *all_failed}
    do: account.disable
    with: &account {connection: "${given.connection}", user: "${given.user}"}
  sessions:
    <<: *call
    when: inputs.items.exists(i, i.step == 'sessions')
    foreach: {in: "inputs.items.filter(i, i.step == 'sessions')", as: order}
    strategy: {stage: 3, fail_when: *all_failed}
    do: identity.revoke_sessions
    with: *account
  verify:
    needs: [keep_record.done, keep_secrets.done, access_keys.done, addresses.done, isolations.done, keys.done, accounts.done, traits.done, units.done, lines.done, links.done, files.done, processes.done,
            disabled_access.done, deleted_access.done, provider_accounts.done, sessions.done]
    do: contain.verify
    with: {incident: "${inputs.incident}", proposal: "${inputs.proposal}", items: "${inputs.items.map(i, i.id)}", watch: "${inputs.watch}"}
    retry: {max: 2, initial: 5s, when: 'error.code == "unavailable"'}
    expect: output.open == 0
  look:                       # has the intruder logged in again while people read the plan?
    needs: [verify]
    playbook: {name: "library:contain-watch"}
    with: {incident: "${inputs.incident}"}
    expect: output.returns == 0
  examine:                    # have they left something new meanwhile? That needs a plan of its own
    needs: [look]
    playbook: {name: "library:contain-propose"}
    with: {incident: "${inputs.incident}"}
