playbook: twice
version: 1
targets: {all: {select: "true"}}
steps:
  look: {do: host.info, targets: all}
  look: {do: process.list, targets: all}
