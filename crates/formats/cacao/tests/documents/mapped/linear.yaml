# From CACAO 2.0: Tell the team
# playbook--00000000-0000-4000-8000-000000000001, version 2024-05-02T12:00:00.000Z, by identity--00000000-0000-4000-8000-0000000000aa
playbook: tell-the-team
version: 1
info: {description: "For tests."}
steps:
  # action--00000000-0000-4000-8000-000000000011: Call the owner
  call_the_owner:
    ask: {roles: [soc-analyst], expires: 24h, text: "Call the owner of the host.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000012: Write it down
  write_it_down:
    needs: [call_the_owner.done]
    delay: 1m
    ask: {roles: [soc-analyst], expires: 1h, text: "Open a ticket.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000012: Write it down
  write_it_down_b:
    needs: [write_it_down]
    when: "steps.write_it_down.output.outcome == \"done\""
    ask: {roles: [soc-analyst], expires: 1h, text: "Link the alert.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
