playbook: thought-wave
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}, strategy: {fail_when: failed == total}}
  bad: {needs: [find], decide: [{else: {hosts: "${steps.find.ok.map(i, i.target.id)}"}}]}
  isolate:
    needs: [bad]
    targets: all
    when: target.id in steps.bad.output.hosts
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {waves: [2]}
