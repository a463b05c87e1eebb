# Follows an intrusion through hosts and accounts: how it began, what was done, and where it went. It only observes.
# `cordon trace` runs it. In each round, `follow` reads the answers so far and says what to ask next.
playbook: trace
version: 3
info: {category: triage, impact: 10, owner: soc, description: Find out how an intruder got in and where they went}
inputs:                       # where the trace starts: an incident, something on a host, an account, a key or an address
  incident: {type: string, default: ""}
  host:     {type: string, default: ""}
  container: {type: string, default: ""}     # on the host: NAMESPACE/POD, or the name of a container
  pid:      {type: int, default: 0, min: 0}
  path:     {type: string, default: ""}
  account:  {type: string, default: ""}
  key:      {type: string, default: ""}      # the id of an access key or an API token
  recipients: {type: list<json>, default: []}   # of a malicious mail; each has mailbox and received_at_ms
  address:  {type: string, default: ""}
  at:       {type: string, default: ""}      # when something happened on the host, in RFC 3339
  signals:  {type: list<json>, default: []}  # of the host, as `cordon notice replay` gives them
  since:    {type: duration, default: 30d}
limits: {timeout: 8h}
targets:
  all: {select: "true", allow_empty: true}
defaults:
  on_hosts:
    strategy: {fail_when: "false"}          # a host that does not answer is a part of the story
    # `queue` is short, so that absent hosts hold nothing up. A host that is only busy is asked again.
    retry: {max: 10, initial: 1s, max_delay: 30s, when: 'error.code in ["interrupted", "start_too_late"]'}
    timeout: {queue: 20s, heartbeat: 1m, attempt: 15m}
steps:
  rounds:
    loop:
      while: round.index == 0 || !steps.follow.output.done
      max: 30
      body:
        follow:
          do: trace.follow
          with: &start
            incident: ${inputs.incident}
            host: ${inputs.host}
            container: ${inputs.container}
            pid: ${inputs.pid}
            path: ${inputs.path}
            account: ${inputs.account}
            key: ${inputs.key}
            recipients: ${inputs.recipients}
            address: ${inputs.address}
            at: ${inputs.at}
            signals: ${inputs.signals}
            since: ${inputs.since}
          retry: &again {max: 2, initial: 5s, when: 'error.code == "unavailable"'}
        ask:
          needs: [follow]
          when: size(steps.follow.output.questions) > 0
          targets: all
          foreach: {in: steps.follow.output.questions, as: question, host: "coalesce(question.host, '')"}
          do: host.query
          with:
            table: timeline
            changed_since: ${question.changed_since}
            changed_before: ${question.changed_before}
            equals: ${question.equals}
            repeats_max: 30
        search:
          needs: [follow]
          when: has(steps.follow.output.search)
          targets: all
          do: host.query
          with:
            table: timeline
            changed_since: ${steps.follow.output.search.changed_since}
            changed_before: ${steps.follow.output.search.changed_before}
            equals: ${steps.follow.output.search.equals}
            repeats_max: 30
        providers:
          needs: [follow]
          when: has(steps.follow.output.providers)
          foreach: {in: steps.follow.output.providers.questions, as: question, max_parallel: 4}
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
  story:
    needs: [rounds]
    do: trace.follow
    with: {<<: *start, finish: true}
    retry: *again
  keep:
    needs: [story]
    when: inputs.incident != ""
    do: trace.keep
    with: {incident: "${inputs.incident}", step: story}
    retry: *again
    on_failure: continue
outputs:
  verdict: ${steps.story.output.verdict}
  summary: ${steps.story.output.summary}
  hosts: ${steps.story.output.hosts}
