fleet: {web-1: }
config: {watched: [web-1]}
cases:
  the full name is that of a watched host:
    event: {class_uid: 2004, device: {hostname: web-1.corp.example}}
    expect: {run: succeeded}
