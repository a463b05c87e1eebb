# Asks the owner of an account whether a login was theirs. The leader runs it for a notice whose only doubt that is.
playbook: ask-colleague
version: 1
info: {category: triage, impact: 10, owner: soc, description: Ask a colleague whether a login was theirs}
inputs:
  to:       {type: string, min: 1}
  question: {type: string, min: 1}
limits: {timeout: 25h}
steps:
  ask:
    do: person.ask
    with: {to: "${inputs.to}", question: "${inputs.question}", expires: 12h}
    retry: {max: 3, initial: 5s, when: 'error.code in ["rate_limited", "unavailable", "unreachable"]'}
outputs:
  answer: ${coalesce(steps.ask.output.answer, "")}
