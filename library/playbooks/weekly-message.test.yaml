# Every branch of weekly-message.
playbook: weekly-message

cases:
  a chat gets the message:
    event: {scheduled_at: "2026-03-02T08:00:00Z"}
    fakes: {week: {output: {text: A quiet week, connection: chat}}}
    expect: {run: succeeded, notified: [{to: "webhook:chat", times: 1}], steps: {mail: skipped}}

  a mail address gets the message:
    fakes: {week: {output: {text: A quiet week, mail_address: team@example.org}}}
    expect: {run: succeeded, notified: [{to: "email:team@example.org", times: 1}], steps: {tell: skipped}}

  the run fails if only pagers are contacts:
    fakes: {week: {output: {text: A quiet week}}}
    expect: {run: failed}
