playbook: total-held
fakes: {allow: {attempts: [{error: refused}, {output: {status: 200}}]}, block: {attempts: [{error: refused}, {output: {status: 200}}]}}
people: {allow: {by: ann, approve: fine, after: 20m}}
cases:
  tried again:
    meanwhile: [{at: 2h, retry: {}}]
    expect: {run: succeeded, steps: {block: succeeded}}
