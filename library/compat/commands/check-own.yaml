# What `cordon check --checks` of release 0.3.0 sends. That release refuses an empty name, so the input has no default.
playbook: check
version: 1
info: {category: threat-hunting, impact: 10, owner: soc, description: Check hosts for signs of an intruder}
inputs:
  hosts:          {type: list<host>, min: 1, distinct: true}
  checks:         {type: string}                  # your own checks, as ruleset://NAME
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
    with: {brief: true, checks: "${inputs.checks}"}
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
