playbook: list-shorter
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}, strategy: {fail_when: "false"}}
  ticket:
    needs: [find]
    foreach: {in: "steps.find.failed.map(i, i.target.id)", as: h}
    do: http.call
    with: {connection: itsm, method: PUT, path: "/ticket/${h}"}
    strategy: {waves: [2]}
