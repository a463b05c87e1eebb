playbook: loops
version: 1
targets: {all: {select: "true"}}
steps:
  poll:
    loop:
      while: steps.chekc.output.x == 1
      max: 30
      body:
        look: {do: host.info, targets: all, on_failure: {compensate: [chek]}}
        check: {needs: [lookk], decide: [{else: {x: 1}}]}
        tell: {needs: [poll_1_look], when: steps.check.output.x == 1, notify: {to: ["log:x"], text: "${steps.poll_1_check.output.x}"}}
        last: {needs: [look.done], when: steps.late.output.x == 1, decide: [{else: {x: 1}}]}
        late: {when: inputs.nope, decide: [{else: {x: 1}}]}
        more: {needs: [late.done], decide: [{when: steps.late.output.x == 1, set: {}}, {else: {}}]}
  after: {needs: [poll_2, pol, end], decide: [{else: {x: 1}}]}
finally:
  end: {do: host.info, targets: all}
