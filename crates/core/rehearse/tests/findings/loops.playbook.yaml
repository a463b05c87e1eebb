playbook: loops
version: 1
inputs: {n: {type: int, default: 0}}
steps:
  scan:
    loop:
      while: round.index == 0
      max: 1
      body:
        check: {do: http.call, with: {connection: job, method: GET, path: /job}}
  scan_2:
    needs: [scan]
    when: inputs.n < 5
    decide:
      - {when: inputs.n == 1, set: {x: 1}}
      - {else: {x: 3}}
  scan_3_check: {when: inputs.n == 7, do: http.call, with: {connection: job, method: GET, path: /job}}
