playbook: asked
fleet: {a1: , a2: {online: false}}
inputs: {hosts: [a1, a2]}
fakes: {scan: {output: {}}}
people: {isolate: []}
cases:
  people are asked again when a retry brings no further host:
    meanwhile: [{at: 2h, retry: {}}]
    expect: {run: failed, approvals: {isolate: {status: expired, times: 2}}}
