# Every branch of summary.
playbook: summary
inputs: {to: [pager, chat, chat], severity: high, title: Further hosts, items: [a1, a2]}

cases:
  each recipient gets one message:
    expect:
      run: succeeded
      notified: [{to: "webhook:pager", text: "Further hosts (2): a1, a2", times: 1}, {to: "webhook:chat", times: 1}]
