playbook: list-parameters
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}, strategy: {fail_when: failed == total}}
  count:
    needs: [find]
    foreach: {in: "steps.find.ok.map(i, i.target.id)", as: h}
    do: http.call
    with: {connection: fw, method: PUT, path: "/n/${size(steps.find.ok)}"}
  once:
    needs: [find]
    do: http.call
    when: size(steps.find.ok) == 3
    with: {connection: fw, method: PUT, path: "/all"}
