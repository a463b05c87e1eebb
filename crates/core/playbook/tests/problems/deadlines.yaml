playbook: deadlines
version: 1
limits: {timeout: 0s}
targets: {all: {select: "true"}}
steps:
  look: {do: host.info, targets: all, delay: 0s, timeout: {attempt: 0s}}
