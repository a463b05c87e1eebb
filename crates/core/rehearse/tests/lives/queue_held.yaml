playbook: queue-held
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  save: {targets: all, do: host.info, timeout: {queue: 10h}, on_failure: continue}
  look: {needs: [save.done], targets: all, do: host.info}
