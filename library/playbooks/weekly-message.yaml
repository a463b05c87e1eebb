# Says each Monday what was noticed, explained and contained, what is open, and what is not covered.
# The message goes to the first contact that is no pager.
playbook: weekly-message
version: 1
info: {category: other, impact: 0, tlp: amber, owner: soc, description: Send a summary of the last week}
triggers:
  - {schedule: "0 8 * * 1", time_zone: UTC, catch_up: true}
steps:
  week:
    do: fleet.summarize
    retry: {max: 3, initial: 10s, when: 'error.code == "unavailable"'}
    expect: has(output.connection) || has(output.mail_address)     # otherwise nobody would get it
  tell:
    needs: [week]
    when: has(steps.week.output.connection)
    notify: {to: ["webhook:${steps.week.output.connection}"], severity: informational, text: "${steps.week.output.text}"}
    retry: {max: 5, initial: 10s}
  mail:
    needs: [week]
    when: has(steps.week.output.mail_address)
    notify: {to: ["email:${steps.week.output.mail_address}"], severity: informational, text: "${steps.week.output.text}"}
    retry: {max: 5, initial: 10s}
