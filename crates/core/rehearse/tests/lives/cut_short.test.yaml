playbook: cut-short
fleet: {a1: , a2: , a3: }
inputs: {hosts: [a1, a2, a3]}
fakes:
  find: [{host: a3, output: {}, after: 60s}, {output: {}}]
  look: {output: {}}
  call: {attempts: [{error: busy, after: 10s}, {output: {status: 200}}]}
cases:
  the host that did not begin comes with the retry:
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, steps: {look: {status: succeeded, hosts: {a1: succeeded, a2: succeeded, a3: succeeded}}, told: succeeded}}
