playbook: retry-doubt
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate:
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
  look: {needs: [isolate], targets: all, do: host.info}
finally:
  told: {notify: {to: ["log:soc"], text: it is over}}
