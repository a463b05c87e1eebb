playbook: never
version: 1
inputs: {n: {type: int}, name: {type: string, default: x}}
targets: {all: {select: "true"}}
steps:
  look: {do: host.info, targets: all, when: inputs.n > 1 && inputs.name.size() > inputs.n / 0, on_failure: continue}
  each: {do: process.list, targets: all, when: target.labels.role == "web", on_failure: continue}
  hear: {wait_event: {event: detection_finding, when: "true", expires: 1m}, when: inputs.n / 0 == 1, on_failure: continue}
  cut: {needs: [look.done, each.done, hear.done], do: host.isolate, targets: all, with: {mode: network, ttl: 1h}}
