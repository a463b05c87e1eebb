playbook: soak
cases:
  a retry begins the soak anew:
    fakes: {put: [{item: a, attempts: [{error: refused}, {output: {status: 200}, after: 5s}]}, {output: {status: 200}}]}
    meanwhile: [{at: 12s, retry: {}}]
    expect: {run: succeeded, took: {at_least: 47s}}
