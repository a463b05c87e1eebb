playbook: total-held
version: 1
steps:
  allow: {do: http.call, with: {connection: fw, method: PUT, path: /allow}, on_failure: continue, gate: {approve: {roles: [ic], expires: 1h}}}
  block: {needs: [allow.done], do: http.call, with: {connection: fw, method: PUT, path: /block}, timeout: {total: 5m}}
