playbook: test-message
version: 1
info: {category: other, impact: 0, owner: soc, description: Sends the test message of cordon setup}
inputs:
  connection: {type: string}
limits: {timeout: 2m}
steps:
  tell:
    notify:
      to: ["webhook:${inputs.connection}"]
      severity: low
      text: This is a test from Cordon. Incidents will be announced here. You need not do anything.
