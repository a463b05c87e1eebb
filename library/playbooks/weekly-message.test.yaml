# Every branch of weekly-message.
playbook: weekly-message
fakes:
  week: {output: {text: A quiet week, recipients: ["webhook:chat", "email:boss@example.org"]}}

cases:
  the first contact gets the message:
    expect: {run: succeeded, notified: [{to: "webhook:chat", times: 1}, {to: "email:boss@example.org", times: 0}]}

  named recipients replace the contacts:
    inputs: {to: ["email:team@example.org"]}
    expect: {run: succeeded, notified: [{to: "email:team@example.org", times: 1}, {to: "webhook:chat", times: 0}]}

  the run fails if only pagers are contacts:
    fakes: {week: {output: {text: A quiet week, recipients: []}}}
    expect: {run: failed}
