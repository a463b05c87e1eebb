playbook: list-left
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}, strategy: {fail_when: failed == total}}
  block:
    needs: [find]
    foreach: {in: "steps.find.ok.map(i, i.target.id)", as: h, max_parallel: 1}
    do: http.call
    with: {connection: fw, method: PUT, path: "/block/${h}"}
    on_failure: continue
