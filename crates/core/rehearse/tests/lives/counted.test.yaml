playbook: counted
fleet: {a1: , a2: , a3: , a4: , a5: }
inputs: {hosts: [a1, a2, a3, a4, a5]}
cases:
  those that failed later are counted too:
    fakes: {isolate: [{host: a1, error: busy}, {error: busy, after: 10s}]}
    expect:
      run: failed
      steps: {isolate: {status: failed, reason: 4 of 5}}
      notified: [{to: "log:soc", text: 4 of 5}]
