# Every branch of ask-colleague.
playbook: ask-colleague
inputs: {to: "email:ann@corp.example", question: "Was that you?"}

cases:
  the answer is the output:
    fakes: {ask: {output: {answered: true, answer: "no"}}}
    expect: {run: succeeded, outputs: {answer: "no"}}

  silence is no answer:
    fakes: {ask: {output: {answered: false}}}
    expect: {run: succeeded, outputs: {answer: ""}}
