# Every branch of drill.
playbook: drill
fleet: {a1: , a2: }
inputs: {host: a1}

cases:
  only the named host runs the implant:
    fakes: {implant: {output: {path: /tmp/.cordon-drill-1/miner, pid: 70}}}
    expect: {run: succeeded, asked: [{step: implant, times: 1}]}

  an implant that cannot start fails the drill, and is not tried again:
    fakes: {implant: {error: io}}
    expect: {run: failed, asked: [{step: implant, times: 1}]}
