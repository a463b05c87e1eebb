# Works out what would end an incident's intrusion, and gives that proposal to the incident. It only observes.
# `cordon incident contain` runs it first.
playbook: contain-propose
version: 3
info: {category: triage, impact: 10, owner: soc, description: Propose what ends an intrusion}
inputs:
  incident: {type: string, min: 1}
limits: {timeout: 10h}
targets:
  all:      {select: "true", allow_empty: true}
  affected: {within: all, hosts: "${steps.ask.output.hosts}"}
  opened:   {within: all, hosts: "${steps.keys.all.rows}"}
let:
  marks: steps.ask.output.keys + steps.ask.output.addresses
defaults:
  on_hosts:
    strategy: {fail_when: "false"}          # the proposal names the hosts that do not answer
    # `queue` is short, so that absent hosts hold nothing up. A host that is only busy is asked again.
    retry: {max: 10, initial: 1s, max_delay: 30s, when: 'error.code in ["interrupted", "start_too_late"]'}
    timeout: {queue: 20s, heartbeat: 1m, attempt: 30m}
  on_coordinator:
    retry: {max: 2, initial: 5s, when: 'error.code == "unavailable"'}
steps:
  trace: {playbook: {name: "library:trace"}, with: {incident: "${inputs.incident}"}}
  ask: {needs: [trace], do: contain.propose, with: {incident: "${inputs.incident}"}}
  check: {needs: [ask], targets: affected, do: host.check, with: {brief: true}}
  judge: {needs: [check], do: check.judge, with: {step: check}}
  accounts: {needs: [ask], targets: affected, do: host.query, with: &users {table: accounts, equals: {kind: [user, sudo]}}}
  all_keys: {needs: [ask], targets: affected, do: host.query, with: {table: ssh_keys}}
  processes: {needs: [ask], targets: affected, do: host.query, with: {table: processes, include: [provenance, libraries]}}
  files: &written
    needs: [ask]
    targets: all
    foreach: {in: steps.ask.output.files, as: written, host: written.host}
    do: host.query
    with: {table: files, paths: "${written.paths}", include: [hash, provenance], missing: allow}
  startup:
    <<: *written
    with: {table: startup, equals: {path: "${written.paths}"}, include: [provenance]}
  keys:                       # which accounts do the keys open, on any host?
    needs: [ask]
    when: size(steps.ask.output.keys) > 0
    targets: all
    do: host.query
    with: {table: ssh_keys, equals: {fingerprint: "${steps.ask.output.keys}"}}
  uses:                       # who else uses the keys and the addresses?
    needs: [ask]
    when: size(marks) > 0
    targets: all
    do: host.query
    with:
      table: timeline
      changed_since: 30d
      equals:                 # an agent without a record may not know the kind `incoming`
        kind: "${['login', 'request'] + (coalesce(target.facts.recorder.since_ms) != null ? ['connection', 'incoming'] : [])}"
        mentions: ${marks}
      repeats_max: 10
  logins:                     # who else tries those accounts?
    needs: [keys]
    targets: opened
    do: host.query
    with:
      table: timeline
      changed_since: 7d
      equals: {kind: [login, failed_login], user: "${steps.keys.here.output.rows.map(r, coalesce(r.user, ''))}"}
      repeats_max: 2
  # Would an admin still be able to log in where the keys are removed?
  opened_accounts: {needs: [keys], targets: opened, do: host.query, with: *users}
  opened_keys: {needs: [keys], targets: opened, do: host.query, with: {table: ssh_keys}}
  sockets: &of_addresses      # who depends on the addresses now?
    needs: [ask]
    when: size(steps.ask.output.addresses) > 0
    targets: affected
    do: host.query
    with: {table: sockets, equals: {remote_address: "${steps.ask.output.addresses}"}}
  resolvers:
    <<: *of_addresses
    with: {table: network, equals: {kind: [resolver]}}
  access:                     # what do the accounts at providers have now?
    needs: [ask]
    foreach: {in: "coalesce(steps.ask.output.provider_accounts, [])", as: account, max_parallel: 4}
    do: identity.list_access
    with: {connection: "${account.connection}", user: "${account.user}"}
    strategy: {fail_when: "false"}
    retry: {max: 3, initial: 2s, when: 'error.code in ["rate_limited", "unavailable", "unreachable"]'}
  propose:
    needs: [ask, judge.done, accounts.done, processes.done, files.done, startup.done, uses.done, logins.done,
            all_keys.done, opened_accounts.done, opened_keys.done, sockets.done, resolvers.done, access.done]
    do: contain.propose
    with: {incident: "${inputs.incident}", finish: true}
