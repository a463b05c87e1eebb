# What is read is known by its declaration, wherever it is read from.
playbook: schemas
version: 1
inputs: {hosts: {type: list<host>}, map: {type: map<string>, default: {}}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  a: {do: host.info, targets: all}
  roots: {needs: [a], targets: all, do: file.find, with: {roots: "${steps.a.here.output.hostname}", globs: "${size(inputs.hosts)}"}}
  list: {needs: [a], when: steps.a.items.os == "x", do: host.info, targets: all}
  m: {ask: {roles: [lead], expires: 1h, form: {m: {type: map<string>}}}}
  d: {decide: [{when: size(inputs.hosts) > 1, set: {m: {a: 1}, x: {a: 1}}}, {else: {m: {a: "${inputs.hosts}"}, x: [1]}}]}
  maps:
    needs: [a, m, d]
    decide:
      - when: "steps.m.output.m.exists(k, k == 'x') || steps.d.output.m.exists(k, k == 'a') || inputs.map.exists(k, k == 'a')"
        set: {a: 1}
      - when: "steps.d.output.x.exists(k, k == 1) || steps.a.here.exists(k, k == 'os')"
        set: {a: 2}
      - else: {a: 3}
  turn: {needs: [a], loop: {while: "true", max: 2, body: {look: {do: host.info, targets: all}, find: {needs: [look], targets: all, do: file.find, with: {roots: "${steps.look.here.output.hostname}", globs: ["*"]}}}}}
