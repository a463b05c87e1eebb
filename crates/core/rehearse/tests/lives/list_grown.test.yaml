playbook: list-grown
fleet: {a0: , a1: , a2: }
inputs: {hosts: [a0, a1, a2]}
fakes:
  find: [{host: a0, attempts: [{error: busy}, {output: {}}]}, {output: {}}]
cases:
  the step had ended well:
    fakes: {block: {output: {status: 200}}}
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, asked: [{step: block, item: a0, times: 1}]}
  one of its items had failed:
    fakes: {block: [{item: a2, attempts: [{error: refused}, {output: {status: 200}}]}, {output: {status: 200}}]}
    meanwhile: [{at: 10m, retry: {}}]
    expect: {run: succeeded, asked: [{step: block, item: a0, times: 1}]}
