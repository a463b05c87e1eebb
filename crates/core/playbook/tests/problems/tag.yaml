playbook: tag
version: 1
targets: {all: {select: "true"}}
steps:
  look: {do: host.info, targets: all, delay: !!python/object:os.system 1s}
