# An expression where only fixed text stands is no value.
playbook: plain
version: 1
inputs: {n: {type: int, default: 1}, hook: {type: string, default: "x ${config.hook}"}, found: {type: string, default: "${jndi:ldap}"}}
steps:
  json: {do: http.call, with: {connection: x, method: GET, path: /x, json: {"${inputs.n}": 1}}}
  score: {score: [{add: 1, when: "true", note: "n is ${inputs.n}"}]}
