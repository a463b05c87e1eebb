# From CACAO 2.0: Nobody answers
# playbook--00000000-0000-4000-8000-000000000008, version 2024-05-02T12:00:00.000Z, by identity--00000000-0000-4000-8000-0000000000aa
# Review if-condition--00000000-0000-4000-8000-000000000082: where nobody has set a value that it compares it takes no branch, and counts as failed
# Review switch-condition--00000000-0000-4000-8000-000000000087: where nobody has set a value that it compares it takes no branch, and counts as failed
# Review while-condition--00000000-0000-4000-8000-00000000008c: a person decides whether to go on, the condition has no exact translation: nobody may have set `__found__`
# Review while-condition--00000000-0000-4000-8000-00000000008c: CACAO has no bound for loops: this one ends after `max` rounds
# Review if-condition--00000000-0000-4000-8000-00000000008f: where nobody has set a value that it compares it takes no branch, and counts as failed
playbook: nobody-answers
version: 1
info: {description: "Nobody answers"}
steps:
  # action--00000000-0000-4000-8000-000000000081: Count
  count:
    ask: {roles: [soc-analyst], expires: 24h, text: "Count?", form: {outcome: {type: {enum: [done, failed]}}, kind: {type: string}, "n": {type: int}}}
    on_failure: continue
  # if-condition--00000000-0000-4000-8000-000000000082: Many
  many:
    needs: [count.done]
    decide: [{when: "(steps.count.status == \"succeeded\" ? steps.count.output.kind : null) == null || (steps.count.status == \"succeeded\" ? steps.count.output.n : null) == null", set: {branch: null}}, {when: "(steps.count.status == \"succeeded\" ? steps.count.output.n : null) > 10 || (!((steps.count.status == \"succeeded\" ? steps.count.output.kind : null) == \"x\"))", set: {branch: on_true}}, {else: {branch: on_false}}]
  # action--00000000-0000-4000-8000-000000000083: Isolate
  isolate:
    needs: [many]
    when: "steps.many.output.branch == \"on_true\""
    ask: {roles: [soc-analyst], expires: 24h, text: "Isolate?", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000085: Watch
  watch:
    needs: [many]
    when: "steps.many.output.branch == \"on_false\""
    ask: {roles: [soc-analyst], expires: 24h, text: "Watch?", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # switch-condition--00000000-0000-4000-8000-000000000087: By kind
  by_kind:
    needs: [many.done, isolate.done, watch.done]
    decide: [{when: "(steps.count.status == \"succeeded\" ? steps.count.output.kind : null) == null", set: {branch: null}}, {when: "(steps.count.status == \"succeeded\" ? steps.count.output.kind : null) == \"worm\"", set: {branch: worm}}, {else: {branch: default}}]
  # action--00000000-0000-4000-8000-00000000008a: Note
  note:
    needs: [by_kind]
    when: "steps.by_kind.output.branch == \"default\""
    ask: {roles: [soc-analyst], expires: 24h, text: "Note?", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000088: Cut
  cut:
    needs: [by_kind]
    when: "steps.by_kind.output.branch == \"worm\""
    ask: {roles: [soc-analyst], expires: 24h, text: "Cut?", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # while-condition--00000000-0000-4000-8000-00000000008c: Look on
  look_on_b:
    needs: [by_kind.done, note.done, cut.done]
    when: "steps.by_kind.status == \"succeeded\" && steps.by_kind.output.branch != null && !(!(steps.note.status in [\"succeeded\", \"skipped\"]) || (steps.note.status == \"succeeded\" && steps.note.output.outcome == \"failed\") || !(steps.cut.status in [\"succeeded\", \"skipped\"]) || (steps.cut.status == \"succeeded\" && steps.cut.output.outcome == \"failed\"))"
    ask: {roles: [responder], expires: 24h, text: "Does it hold? __found__:value = 'more'", form: {again: {type: bool}}}
    on_failure: continue
  # while-condition--00000000-0000-4000-8000-00000000008c: Look on
  look_on:
    needs: [look_on_b]
    loop:
      while: "round.index == 0 ? steps.look_on_b.output.again : steps.look_on_c.status == \"succeeded\" && steps.look_on_c.output.again"
      max: 20
      body:
        # action--00000000-0000-4000-8000-00000000008d: Look
        look:
          ask: {roles: [soc-analyst], expires: 24h, text: "Look?", form: {outcome: {type: {enum: [done, failed]}}, found: {type: string}}}
          on_failure: continue
        # while-condition--00000000-0000-4000-8000-00000000008c: Look on
        look_on_c:
          needs: [look.done]
          ask: {roles: [responder], expires: 24h, text: "Does it hold? ${steps.look.status == \"succeeded\" ? steps.look.output.found : null} = 'more'", form: {again: {type: bool}}}
          on_failure: continue
  # if-condition--00000000-0000-4000-8000-00000000008f: Bad
  bad:
    needs: [look_on_b.done, look_on.done]
    when: "steps.look_on_b.status != \"skipped\""
    decide: [{when: "(steps.look_on.status == \"succeeded\" && steps.look_on.output.rounds > 0 ? (has(steps.look_on.output.look.found) ? steps.look_on.output.look.found : null) : null) == null", set: {branch: null}}, {when: "(steps.look_on.status == \"succeeded\" && steps.look_on.output.rounds > 0 ? (has(steps.look_on.output.look.found) ? steps.look_on.output.look.found : null) : null) == \"bad\"", set: {branch: on_true}}, {else: {branch: on_false}}]
  # action--00000000-0000-4000-8000-000000000090: Clean
  clean:
    needs: [bad]
    when: "steps.bad.output.branch == \"on_true\""
    ask: {roles: [soc-analyst], expires: 24h, text: "Clean?", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000093: Alarm
  alarm:
    needs: [by_kind.done, cut.done, note.done]
    when: "(!(steps.note.status in [\"succeeded\", \"skipped\"]) || (steps.note.status == \"succeeded\" && steps.note.output.outcome == \"failed\")) || (!(steps.cut.status in [\"succeeded\", \"skipped\"]) || (steps.cut.status == \"succeeded\" && steps.cut.output.outcome == \"failed\")) || (steps.by_kind.status == \"succeeded\" && steps.by_kind.output.branch == null)"
    ask: {roles: [soc-analyst], expires: 24h, text: "Alarm?", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
