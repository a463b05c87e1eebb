# Searches the logs of hosts and providers for a return of an incident's intruder, which reopens the incident. It only observes.
# After `contain`, the leader runs it again and again until the watch ends.
playbook: contain-watch
version: 2
info: {category: threat-hunting, impact: 10, owner: soc, description: Look for the return of an intruder}
inputs:
  incident: {type: string, min: 1}
  only:     {type: list<string>, default: []}     # the ids of the hosts to ask. Empty: all Linux hosts
limits: {timeout: 1h}
targets:
  all:    {select: "coalesce(agent.facts.os) != 'windows' && (size(inputs.only) == 0 || agent.id in inputs.only)", allow_empty: true}
  opened: {within: all, hosts: "${steps.ask.output.hosts}"}
  behind: {within: all, hosts: "${late}"}
  reached: {within: all, hosts: "${coalesce(steps.ask.output.reached, [])}"}
let:                          # below feature level 5, `ask` gives only `since`
  late: coalesce(steps.ask.output.behind, [])
  recent: coalesce(steps.ask.output.recent, steps.ask.output.since)
  unread: "target.id in late ? steps.ask.output.since : recent"
defaults:
  on_hosts:
    strategy: {fail_when: "false"}          # the incident names the hosts that do not answer
    timeout: {queue: 20s, heartbeat: 1m, attempt: 5m}
steps:
  ask: {do: contain.watch, with: {incident: "${inputs.incident}"}}
  uses: &search
    needs: [ask]
    when: size(steps.ask.output.mentions) > 0
    targets: all
    do: host.query
    with: &mentioned
      table: timeline
      changed_since: ${recent}
      equals: {kind: [authorized_key, login, failed_login], mentions: "${steps.ask.output.mentions}"}
      repeats_max: 10
  missed:                     # a host that has missed looks reads all that time
    <<: *search
    targets: behind
    with: {<<: *mentioned, changed_since: "${steps.ask.output.since}"}
  traffic:
    <<: *search
    targets: reached
    with:
      <<: *mentioned
      changed_since: ${unread}
      equals: {kind: [request, connection], mentions: "${steps.ask.output.mentions}"}
  logins:
    needs: [ask]
    targets: opened
    do: host.query
    with:
      table: timeline
      changed_since: ${unread}
      equals: {kind: [login, failed_login], user: "${steps.ask.output.accounts}"}
      repeats_max: 10
  logs:                       # would a return be logged at all?
    needs: [ask]
    targets: reached
    do: host.query
    with: {table: timeline, changed_since: "${unread}", equals: {kind: [clock, log_cleared, source]}}
  disks: {needs: [ask], targets: reached, do: host.info}
  providers:
    needs: [ask]
    when: has(steps.ask.output.providers)
    foreach: {in: steps.ask.output.providers, as: question, max_parallel: 4}
    do: identity.activity
    with:
      connection: ${question.connection}
      user: ${coalesce(question.user, "")}
      key: ${coalesce(question.key, "")}
      address: ${coalesce(question.address, "")}
      since: ${question.since}
      until: ${question.until}
    strategy: {fail_when: "false"}
    retry: {max: 3, initial: 2s, when: 'error.code in ["rate_limited", "unavailable", "unreachable"]'}
    timeout: {total: 5m}      # the look at the hosts waits for it
  judge:
    needs: [ask, uses.done, missed.done, traffic.done, logins.done, logs.done, disks.done, providers.done]
    do: contain.watch
    with: {incident: "${inputs.incident}", finish: true}
outputs:
  returns: ${steps.judge.output.returns}
