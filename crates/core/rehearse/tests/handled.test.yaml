playbook: failures-in-branches
inputs: {bad: true}
cases:
  what a branch handles is no failure of the step around it:
    people:
      unplug: {by: ann, role: soc-analyst, fill: {outcome: failed}}
      block: {by: ann, role: soc-analyst, fill: {outcome: done}}
      restore: {by: ann, role: soc-analyst, fill: {outcome: done}}
    expect: {run: succeeded, steps: {restore: succeeded, tell: skipped}}
  a branch that ends with a failure is one, which the handler follows:
    people:
      unplug: {by: ann, role: soc-analyst, fill: {outcome: failed}}
      block: {by: ann, role: soc-analyst, fill: {outcome: failed}}
      tell: {by: ann, role: soc-analyst, fill: {outcome: done}}
    expect: {run: succeeded, steps: {restore: skipped, tell: succeeded}}
