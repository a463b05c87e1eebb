playbook: cut-short
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}}
  look: {needs: [find], targets: all, do: host.info}
  call: {do: http.call, with: {connection: fw, method: GET, path: /x}}
  told: {needs: [look], notify: {to: ["log:soc"], text: done}}
