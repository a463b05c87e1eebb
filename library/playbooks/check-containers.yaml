# Checks single pods or containers, without their hosts. It only observes. `cordon check` runs it for their names.
playbook: check-containers
version: 1
info: {category: threat-hunting, impact: 10, owner: soc, description: Check pods or containers for signs of an intruder}
inputs:
  hosts:          {type: list<host>, min: 1, distinct: true}
  containers:     {type: json}                    # a list of {host, name}
  checks:         {type: string, default: ""}     # your own checks too, as ruleset://NAME
  kind_label:     {type: string, default: role}   # hosts with the same system and value of this label are compared
  since_baseline: {type: bool, default: false}    # true: only what the baseline lacks
  alert:          {type: bool, default: false}    # true: new findings become alerts
limits: {timeout: 8h}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  check:
    targets: all
    do: host.check
    with:
      brief: true
      checks: ${inputs.checks}
      containers: ${inputs.containers.filter(c, c.host == target.id).map(c, c.name)}
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    retry: {max: 2, initial: 1s, when: 'error.code == "interrupted"'}   # the agent was restarted
    timeout: {queue: 1m, heartbeat: 1m, attempt: 30m}
    on_failure: continue
  judge:
    needs: [check.done]
    do: check.judge
    with: {step: check, kind_label: "${inputs.kind_label}", since_baseline: "${inputs.since_baseline}", alert: "${inputs.alert}"}
    retry: {max: 2, initial: 5s, when: 'error.code == "unavailable"'}
outputs:
  verdict: "${steps.judge.output.verdict}"
  raised: "${steps.judge.output.raised}"
