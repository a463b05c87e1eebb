playbook: expect-repeated
cases:
  what was done and not liked:
    fakes: {ticket: {output: {status: 201}}}
    meanwhile: [{at: 10m, retry: {}, refused: had done its work}]
    expect: {run: failed, asked: [{step: ticket, times: 1}]}
  what may have been done, tried again once and refused:
    fakes: {ticket: {attempts: [{fault: lost}, {error: refused}, {output: {status: 201, json: {id: 1}}}]}}
    meanwhile: [{at: 10m, retry: {unknown: true}}, {at: 20m, retry: {}, refused: may have been done}]
    expect: {run: failed, asked: [{step: ticket, times: 2}]}
