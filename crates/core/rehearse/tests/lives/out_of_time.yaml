playbook: out-of-time
version: 1
targets: {all: {select: "true"}}
limits: {timeout: 30m}
steps:
  look: {do: host.info, targets: all, timeout: {queue: 10h}}
  list: {do: process.list, targets: all, needs: [look]}
