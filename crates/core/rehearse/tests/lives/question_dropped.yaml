playbook: question-dropped
version: 1
steps:
  call: {do: http.call, with: {connection: fw, method: GET, path: /x}}
  well: {ask: {roles: [ic], expires: 10h, text: Well?, form: {n: {type: int}}}}
  go: {needs: [well, call], do: http.call, with: {connection: fw, method: PUT, path: "/${steps.well.output.n}"}}
