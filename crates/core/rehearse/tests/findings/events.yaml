playbook: events
cases:
  an event starts it, and another lets it go on:
    event: {class_uid: 2004, severity_id: 4, device: {uid: a}}
    events:
      - {at: 1m, event: {class_uid: 2005, severity_id: 5, device: {uid: b}}, ignored: true}
      - {at: 2m, event: {class_uid: 2005, severity_id: 5, device: {uid: a}, message: more}}
    expect:
      run: succeeded
      steps: {news: {status: succeeded, output: {message: more}}}
      order: [news, told]
      notified: [{text: "a: succeeded"}]
      outputs: {host: a}
      took: {at_least: 2m, at_most: 2m1s}
  nothing comes:
    event: {class_uid: 2004, severity_id: 5, device: {uid: a}}
    expect: {run: succeeded, steps: {news: failed}, took: {at_least: 1h}}
  it is not bad enough:
    event: {class_uid: 2004, severity_id: 3, device: {uid: a}}
    expect: {refused: its `when` does not hold}
  it is of another class:
    event: {class_uid: 2005, severity_id: 5, device: {uid: a}}
    expect: {refused: another class}
  it is no event:
    event: {class_uid: 17, device: {uid: a}}
    expect: {refused: "17"}
  it is six o'clock:
    event: {scheduled_at: "2026-01-05T06:00:00Z"}
    expect: {run: succeeded, outputs: {host: none}}
  two failures are enough:
    group: {key: c, events: [{class_uid: 3002, status_id: 2, device: {uid: c}}, {class_uid: 3002, status_id: 2, device: {uid: c}}]}
    expect: {run: succeeded, outputs: {host: c}}
  one is not:
    group: {key: c, events: [{class_uid: 3002, status_id: 2, device: {uid: c}}]}
    expect: {refused: the trigger needs 2 events}
  nor are two of different hosts:
    group: {key: c, events: [{class_uid: 3002, status_id: 2, device: {uid: c}}, {class_uid: 3002, status_id: 2, device: {uid: d}}]}
    expect: {refused: has the key "d"}
  nor is one that went well:
    group: {key: c, events: [{class_uid: 3002, status_id: 2, device: {uid: c}}, {class_uid: 3002, status_id: 1, device: {uid: c}}]}
    expect: {refused: does not hold}
  a condition that cannot be asked:
    event: {class_uid: 2004, severity_id: 5, device: {uid: a}}
    events:
      - {at: 1m, event: {class_uid: 2005, severity_id: 5}}
      - {at: 2m, event: {class_uid: 2005, severity_id: 5, device: {uid: b}}}
    expect: {run: succeeded, steps: {news: succeeded}}
  it is not ignored:
    event: {class_uid: 2004, severity_id: 5, device: {uid: a}}
    events:
      - {at: 1m, event: {class_uid: 2005, severity_id: 5, device: {uid: a}}, ignored: true}
    expect: {run: succeeded}
  what does not start it and should:
    event: {class_uid: 2004, severity_id: 1, device: {uid: a}}
    expect: {run: succeeded}
