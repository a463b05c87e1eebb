playbook: told-again
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}, strategy: {fail_when: failed == total}}
  told:
    needs: [find]
    foreach: {in: steps.find.items, as: found}
    notify: {to: ["log:${found.target.id}"], text: "${found.target.id} was searched"}
    strategy: {waves: [2]}
