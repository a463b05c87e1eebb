playbook: limit
version: 1
limits: {timeout: 5m}
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  look: {delay: 290s, targets: all, do: host.info, on_failure: continue}
  call: {do: http.call, with: {connection: fw, method: GET, path: /x}, timeout: {attempt: 10m}}
  decide: {needs: [call], ask: {roles: [ic], expires: 10h, text: Well?, form: {n: {type: int}}}}
