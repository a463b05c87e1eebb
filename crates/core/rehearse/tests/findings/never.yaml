playbook: never
fleet: {a: {online: false}}
inputs: {n: 2}
cases:
  nothing begins: {expect: {run: failed}}
