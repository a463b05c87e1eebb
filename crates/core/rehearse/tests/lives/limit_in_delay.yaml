playbook: limit-in-delay
version: 1
limits: {timeout: 10m}
steps:
  a: {do: http.call, with: {connection: fw, method: PUT, path: /a}, timeout: {attempt: 1h}}
  b: {needs: [a], delay: 5m, do: http.call, with: {connection: fw, method: PUT, path: /b}}
