playbook: nobody-answers
cases:
  nobody ever answers:
    expect:
      run: succeeded
      steps: {count: failed, many: succeeded, isolate: skipped, watch: skipped, by_kind: succeeded, look_on: skipped, alarm: failed}
  nobody answers in the loop:
    people:
      count: {by: ann, role: soc-analyst, fill: {outcome: done, n: 3, kind: worm}}
      cut: {by: ann, role: soc-analyst, fill: {outcome: done}}
      look_on_b: {by: bob, role: responder, fill: {again: true}}
    expect:
      run: succeeded
      steps: {isolate: failed, watch: skipped, look_on: succeeded, bad: succeeded, clean: skipped, alarm: skipped}
