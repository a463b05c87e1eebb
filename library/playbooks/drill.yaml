# Runs a harmless implant on one host, so that Cordon has something to notice. `cordon drill` starts it, times the
# response, and ends it. Otherwise it ends after ten minutes.
playbook: drill
version: 1
info: {category: other, impact: 10, owner: soc, description: Run a harmless implant to test noticing}
inputs:
  host: {type: host}
limits:
  timeout: 24h                # for approvals
  concurrency: {key: "drill/${inputs.host}", max: 1, on_conflict: drop}
targets:
  own: {hosts: "${[inputs.host]}"}
steps:
  implant:
    targets: own
    do: host.drill
    timeout: {queue: 1m, attempt: 10m}
