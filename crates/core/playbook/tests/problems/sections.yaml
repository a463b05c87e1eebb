playbook: sections
version: 1
inputs: [hosts]
targets: [all]
steps:
  look: {do: host.info, targets: all, when: size(inputs.hosts) > 0}
