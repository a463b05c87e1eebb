playbook: circle
version: 1
steps:
  a: {needs: [c], decide: [{else: {x: 1}}]}
  b: {needs: [a.done], decide: [{else: {x: 1}}]}
  c: {needs: [b], decide: [{else: {x: 1}}]}
