playbook: told-each
cases:
  each owner is told of what is his:
    expect:
      run: succeeded
      steps: {tell: {status: succeeded, tasks: 6}}
      outputs: {told: [ada, ada, cy, cy], missed: []}
      notified:
        - {to: "log:soc", text: "ada: your host was isolated"}
        - {to: "log:audit", text: "ada: your host was isolated"}
        - {to: "log:it", text: "cy: your host was isolated"}
        - {to: "log:audit", text: "cy: your host was isolated"}
  a message that fails is sent again where the playbook says so, and holds nobody up:
    fakes:
      tell:
        - {item: {name: ada}, with: {to: "log:soc"}, error: rate_limited}
        - {item: {name: cy}, with: {to: "log:it"}, attempts: [{error: rate_limited}, {output: {}}]}
    expect:
      run: succeeded
      outputs: {told: [ada, cy, cy], missed: [ada]}
  once more only to whom it did not come:
    fakes:
      tell: {item: {name: ada}, with: {to: "log:soc"}, attempts: [{error: rate_limited}, {output: {}}]}
    inputs: {owners: [{name: ada, kind: soc, seen: true}]}
    meanwhile: [{at: 1m, retry: {}}]
    expect:
      run: succeeded
      outputs: {told: [ada, ada], missed: []}
  nobody is to be told:
    inputs: {owners: []}
    expect:
      run: succeeded
      steps: {tell: succeeded}
      outputs: {told: [], missed: []}
