# Searches the hosts' logs for a return of an incident's intruder, which reopens the incident. It only observes.
# After `contain`, the leader runs it again and again until the watch ends.
playbook: contain-watch
version: 1
info: {category: threat-hunting, impact: 10, owner: soc, description: Look for the return of an intruder}
inputs:
  incident: {type: string, min: 1}
  only:     {type: list<string>, default: []}     # the ids of the hosts to ask. Empty: all Linux hosts
limits: {timeout: 1h}
targets:
  all:    {select: "coalesce(agent.facts.os) != 'windows' && (size(inputs.only) == 0 || agent.id in inputs.only)"}
  opened: {within: all, hosts: "${steps.ask.output.hosts}"}
defaults:
  on_hosts:
    strategy: {fail_when: "false"}          # the incident names the hosts that do not answer
    timeout: {queue: 20s, heartbeat: 1m, attempt: 5m}
steps:
  ask: {do: contain.watch, with: {incident: "${inputs.incident}"}}
  uses:
    needs: [ask]
    when: size(steps.ask.output.mentions) > 0
    targets: all
    do: host.query
    with:
      table: timeline
      changed_since: ${steps.ask.output.since}
      equals: {kind: [authorized_key, login, failed_login], mentions: "${steps.ask.output.mentions}"}
      repeats_max: 10
  logins:
    needs: [ask]
    targets: opened
    do: host.query
    with:
      table: timeline
      changed_since: ${steps.ask.output.since}
      equals: {kind: [failed_login], user: "${steps.ask.output.accounts}"}
      repeats_max: 10
  judge:
    needs: [ask, uses.done, logins.done]
    do: contain.watch
    with: {incident: "${inputs.incident}", finish: true}
outputs:
  returns: ${steps.judge.output.returns}
