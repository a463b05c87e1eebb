playbook: cleanup
version: 1
inputs: {hosts: {type: list<host>}}
limits: {timeout: 10m}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}}
finally:
  release: {targets: all, do: host.release, with: {reason: end}}
