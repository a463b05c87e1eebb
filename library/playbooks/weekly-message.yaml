# Says each Monday what was noticed, explained and contained, what is open, and what is not covered.
playbook: weekly-message
version: 1
info: {category: other, impact: 0, tlp: amber, owner: soc, description: Send a summary of the last week}
triggers:
  - {schedule: "0 8 * * 1", time_zone: UTC, catch_up: true}
inputs:
  to: {type: list<string>, default: [], distinct: true}      # empty: the first contact that is no pager
let:
  recipients: 'size(inputs.to) > 0 ? inputs.to : steps.week.output.recipients.take(1)'
steps:
  week:
    do: fleet.summarize
    retry: {max: 3, initial: 10s, when: 'error.code == "unavailable"'}
  tell:
    needs: [week]
    notify: {to: "${recipients}", severity: informational, text: "${steps.week.output.text}"}
    retry: {max: 5, initial: 10s}
outputs:
  text: ${steps.week.output.text}
