playbook: in-order-again
fakes:
  allow: {attempts: [{error: unavailable}, {output: {status: 200}, after: 20s}]}
  block: {attempts: [{error: unavailable}, {output: {status: 200}}]}
cases:
  what needs another step waits for it when both are tried again:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, took: {at_least: 10m21s}}
