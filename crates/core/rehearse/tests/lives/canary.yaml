playbook: canary
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  at_once:
    targets: all
    do: file.find
    with: {roots: [/a], globs: ["*x"]}
    strategy: {canary: 3, fail_when: failed > 2}
    on_failure: continue
  in_turn:
    targets: all
    do: file.find
    with: {roots: [/a], globs: ["*x"]}
    strategy: {canary: 3, fail_when: failed > 2, max_parallel: 2}
    on_failure: continue
