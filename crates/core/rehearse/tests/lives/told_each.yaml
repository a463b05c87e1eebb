playbook: told-each
version: 1
inputs:
  owners: {type: json, default: [{name: ada, kind: soc, seen: true}, {name: bob, kind: it, seen: false}, {name: cy, kind: it, seen: true}]}
steps:
  tell:
    foreach: {in: inputs.owners, as: owner, max_parallel: 1}
    when: owner.seen
    notify:
      to: ["log:${owner.kind}", "log:audit"]
      severity: high
      text: "${owner.name}: your host was isolated"
    retry: {max: 2, initial: 1m, when: owner.kind == "it"}
    strategy: {fail_when: "failed > total / 2"}
outputs:
  told: ${steps.tell.ok.map(i, i.item.name)}
  missed: ${steps.tell.failed.map(i, i.item.name)}
