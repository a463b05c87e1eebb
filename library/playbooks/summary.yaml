# One message about a list. Run it from a step with `batch`, and many runs send one message between them.
playbook: summary
version: 1
info: {category: other, impact: 0, tlp: amber, owner: soc, description: Sends one message about many items}
inputs:
  to: {type: list<string>, min: 1, distinct: true}      # names of connections
  severity: {type: string}
  title: {type: string}
  items: {type: list<string>, min: 1}
let:
  shown: inputs.items.take(50, 2000)
steps:
  tell:
    foreach: {in: inputs.to, as: connection}
    notify:
      to: ["webhook:${connection}"]
      severity: "${inputs.severity}"
      text: '${inputs.title} (${size(inputs.items)}): ${shown.join(", ")}${size(shown) < size(inputs.items) ? " and more" : ""}'
    retry: {max: 5, initial: 2s}
