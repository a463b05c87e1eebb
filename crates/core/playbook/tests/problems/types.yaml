playbook: types
version: 1
inputs:
  hosts: {type: list<host>}
  name: {type: string}
  many: {type: int, default: 3}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  pick: {decide: [{when: inputs.many > 2, set: {level: high}}, {else: {level: low, why: few}}]}
  sum: {score: [{add: 5, when: inputs.many > 1}]}
  form: {ask: {roles: [lead], expires: 1h, form: {point: {type: timestamp}}}}
  look: {do: host.info, targets: all}
  find:
    needs: [look, pick, sum, form]
    targets: all
    do: file.find
    with:
      roots: "${inputs.name}"
      globs: "/${inputs.name}/*"
    when: steps.look.here.outptu.cpus > 1 && steps.look.here.output.cpu > 1
    expect: output.filez == 0 || error.code == "x"
  tell:
    needs: [find.done, form]
    notify: {to: ["log:x"], text: "${steps.pick.output.levle} ${steps.sum.output.total} ${steps.form.output.pointe} ${inputs.name.first} ${run.name}"}
  call:
    needs: [find.done]
    do: http.call
    with: {connection: "${inputs.many}", method: GET, path: ["/${inputs.name}"]}
  fine:
    needs: [find.done, look]
    do: http.call
    with: {connection: x, method: POST, path: "/${inputs.name}", json: {all: "${steps.look.ok}", any: "${run.id}"}}
