playbook: thought-again
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}, strategy: {fail_when: failed == total}}
  bad: {needs: [find], decide: [{else: {hosts: "${steps.find.ok.map(i, i.target.id)}"}}]}
  block:
    needs: [bad]
    foreach: {in: steps.bad.output.hosts, as: h}
    do: http.call
    with: {connection: fw, method: PUT, path: "/block/${h}"}
    strategy: {waves: [2]}
