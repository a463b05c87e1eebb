playbook: gate-retried
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}, strategy: {fail_when: failed == total}}
  look: {needs: [find], targets: all, do: host.info, gate: {approve: {roles: [ic], expires: 1h, on_expiry: reject}}}
