playbook: cel
version: 1
steps:
  a: {decide: [{when: "1 +", set: {x: "${unclosed"}}, {else: {x: "${here_b}"}}]}
  b: {needs: [a], when: "${inputs.x}", decide: [{else: {x: 1}}, {when: "true", set: {}}]}
