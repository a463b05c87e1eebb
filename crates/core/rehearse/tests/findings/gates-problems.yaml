fleet:
  a: {}
fakes:
  hold: {host: [], output: {}}
  block: []
  restore: {output: {point: x}}
people:
  block: {by: ann, approve: x}
  hold:
    - {approve: it burns}
    - {by: ann, role: leads, approve: x}
    - {by: ann}
    - {by: ann, approve: x, deny: y}
    - {by: ann, fill: {point: x}}
    - {by: 3, approve: x}
    - {by: ann, aprove: x}
    - {by: ann, approve: true, after: soon}
  restore: {by: ann, approve: x}
  nothing: {by: ann, approve: x}
cases:
  wrong:
    inputs: {hosts: [a]}
    expect:
      run: succeeded
      approvals: {hold: {status: aproved, host: [a]}, restores: answered, restore: given}
