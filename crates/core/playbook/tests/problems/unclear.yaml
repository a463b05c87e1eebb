playbook: unclear
version: 1
steps:
  call: {do: http.call, with: {connection: fw, method: POST, path: /x, json: {port: 022, id: 007, country: no, deep: "no", on: true}}}
