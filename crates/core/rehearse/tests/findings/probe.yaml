playbook: probe
cases:
  done, not done and tried again, and not known:
    fakes:
      block:
        - {item: a, fault: lost}
        - {item: b, attempts: [{fault: lost}, {output: {status: 200}}]}
        - {item: c, fault: lost}
      probe-block:
        - {item: a, output: {status: 200}}
        - {item: b, output: {status: 404}}
        - {item: c, error: refused}
    expect:
      run: failed
      steps: {block: {status: unknown, items: [{item: a, status: succeeded}, {item: b, status: succeeded}, {item: c, status: unknown}]}}
      asked:
        - {step: block, times: 4}
        - {step: probe-block, action: http.call, times: 3, with: {method: GET}}
