playbook: Typos
inptus: {}
inputs:
  hosts: {type: list<hots>}
  n: {type: int, default: many}
targets:
  all: {hosts: "${inputs.hots}"}
steps:
  scan:
    target: all
    do: file.fnd
    with: {roots: [/x]}
  look:
    needs: [scna]
    targets: al
    do: file.find
    with: {root: [/x], max_matches: lots}
    timeout: {queue: soon}
