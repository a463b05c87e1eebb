playbook: each-skipped
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}, strategy: {fail_when: failed == total}}
  block:
    needs: [find]
    foreach: {in: inputs.hosts, as: h}
    when: steps.find.ok.exists(i, i.target.id == h)
    do: http.call
    with: {connection: fw, method: PUT, path: "/block/${h}"}
  allow:
    needs: [find]
    foreach: {in: steps.find.items, as: i}
    when: i.status == "succeeded"
    do: http.call
    with: {connection: fw, method: PUT, path: "/allow/${i.target.id}"}
