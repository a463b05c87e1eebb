playbook: in-order-again
version: 1
steps:
  allow: {do: http.call, with: {connection: fw, method: PUT, path: /allow}, on_failure: continue}
  block: {needs: [allow.done], do: http.call, with: {connection: fw, method: PUT, path: /block}}
