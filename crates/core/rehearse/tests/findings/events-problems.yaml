cases:
  one:
    events:
      - {at: 1m}
      - {at: 1m, event: {severity_id: 5}}
      - {at: soon, event: {class_uid: 2004}}
      - {at: 1m, event: {class_uid: 2004}, class: x}
    expect: {run: failed}
