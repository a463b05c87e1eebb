# From CACAO 2.0: Branches of every kind
# playbook--00000000-0000-4000-8000-000000000002, version 2024-05-02T12:00:00.000Z, by identity--00000000-0000-4000-8000-0000000000aa
# Review while-condition--00000000-0000-4000-8000-000000000030: CACAO has no bound for loops: this one ends after `max` rounds
# Review playbook-action--00000000-0000-4000-8000-000000000033: publish the playbook that it starts (version 2024-05-02T12:00:00.000Z) under the name `playbook--00000000-0000-4000-8000-000000000001`, or change the name
# Review action--00000000-0000-4000-8000-00000000003e: no failure leads to this step, and it is left out
playbook: branches-of-every-kind
version: 1
info: {description: "For tests."}
inputs:
  clean: {type: bool, default: false}
  host: {type: string}
  score: {type: int}   # from the alert
steps:
  # if-condition--00000000-0000-4000-8000-000000000021: Bad enough?
  bad_enough:
    decide: [{when: "inputs.score >= 70 && inputs.host != \"db1\"", set: {branch: on_true}}, {else: {branch: on_false}}]
  # action--00000000-0000-4000-8000-000000000022: Isolate
  isolate:
    needs: [bad_enough]
    when: "steps.bad_enough.output.branch == \"on_true\""
    ask: {roles: [soc-analyst], expires: 24h, text: "Unplug ${inputs.host}.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000024: Rate
  rate:
    needs: [bad_enough]
    when: "steps.bad_enough.output.branch == \"on_false\""
    ask: {roles: [soc-analyst], expires: 24h, text: "How bad is it?", form: {outcome: {type: {enum: [done, failed]}}, severity: {type: string}}}
    on_failure: continue
  # switch-condition--00000000-0000-4000-8000-000000000026: By severity
  by_severity:
    needs: [bad_enough.done, isolate.done, rate.done]
    decide: [{when: "inputs.host == \"web1\"", set: {branch: web1}}, {else: {branch: default}}]
  # action--00000000-0000-4000-8000-000000000027: Take from the balancer
  take_from_the_balancer:
    needs: [by_severity]
    when: "steps.by_severity.output.branch == \"web1\""
    ask: {roles: [soc-analyst], expires: 24h, text: "Take web1 out.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-00000000002f: Page
  page:
    needs: [take_from_the_balancer.done]
    when: "!(steps.take_from_the_balancer.status in [\"succeeded\", \"skipped\"]) || (steps.take_from_the_balancer.status == \"succeeded\" && steps.take_from_the_balancer.output.outcome == \"failed\")"
    ask: {roles: [soc-analyst], expires: 24h, text: "Page the network team.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # parallel--00000000-0000-4000-8000-00000000002a: Both teams
  both_teams:
    needs: [by_severity.done, take_from_the_balancer.done, page.done]
    decide: [{else: {branch: all}}]
  # action--00000000-0000-4000-8000-00000000002b: Network team
  network_team:
    needs: [both_teams]
    ask: {roles: [soc-analyst], expires: 24h, text: "Block the address.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-00000000002d: Desktop team
  desktop_team:
    needs: [both_teams]
    ask: {roles: [soc-analyst], expires: 24h, text: "Look at the host.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # while-condition--00000000-0000-4000-8000-000000000030: Until clean
  until_clean:
    needs: [both_teams.done, network_team.done, desktop_team.done]
    loop:
      while: "(steps.clean.status == \"succeeded\" ? steps.clean.output.clean : inputs.clean) == false"
      max: 20
      body:
        # action--00000000-0000-4000-8000-000000000031: Clean
        clean:
          ask: {roles: [soc-analyst], expires: 24h, text: "Clean it, and look again.", form: {outcome: {type: {enum: [done, failed]}}, clean: {type: bool}}}
          on_failure: continue
  # playbook-action--00000000-0000-4000-8000-000000000033: Report
  report:
    needs: [until_clean.done]
    playbook: {name: playbook--00000000-0000-4000-8000-000000000001}
    with: {host: "${inputs.host}"}
    on_failure: continue
