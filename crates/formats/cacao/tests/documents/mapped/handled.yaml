# From CACAO 2.0: Failures in branches
# playbook--00000000-0000-4000-8000-000000000009, version 2024-05-02T12:00:00.000Z, by identity--00000000-0000-4000-8000-0000000000aa
playbook: failures-in-branches
version: 1
info: {description: "Failures in branches"}
inputs:
  bad: {type: bool}
steps:
  # if-condition--00000000-0000-4000-8000-0000000000a1: Bad
  bad:
    decide: [{when: "inputs.bad == true", set: {branch: on_true}}, {else: {branch: on_false}}]
  # action--00000000-0000-4000-8000-0000000000a2: Unplug
  unplug:
    needs: [bad]
    when: "steps.bad.output.branch == \"on_true\""
    ask: {roles: [soc-analyst], expires: 24h, text: "Unplug it.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-0000000000a3: Block
  block:
    needs: [unplug.done]
    when: "!(steps.unplug.status in [\"succeeded\", \"skipped\"]) || (steps.unplug.status == \"succeeded\" && steps.unplug.output.outcome == \"failed\")"
    ask: {roles: [soc-analyst], expires: 24h, text: "Block its port.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-0000000000a5: Restore
  restore:
    needs: [bad.done, unplug.done, block.done]
    when: "steps.bad.status == \"succeeded\" && !(!(steps.block.status in [\"succeeded\", \"skipped\"]) || (steps.block.status == \"succeeded\" && steps.block.output.outcome == \"failed\"))"
    ask: {roles: [soc-analyst], expires: 24h, text: "Restore it from the backup.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-0000000000a7: Tell
  tell:
    needs: [block.done]
    when: "!(steps.block.status in [\"succeeded\", \"skipped\"]) || (steps.block.status == \"succeeded\" && steps.block.output.outcome == \"failed\")"
    ask: {roles: [soc-analyst], expires: 24h, text: "Tell the lead.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
