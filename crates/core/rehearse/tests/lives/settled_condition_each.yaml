playbook: settled-condition-each
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  isolate: {targets: all, do: host.isolate, with: {mode: network, allow: [coordinator], ttl: 1h}, strategy: {fail_when: failed == total}}
  whole: {needs: [isolate], foreach: {in: [x, y], as: z}, when: size(steps.isolate.ok) == 3, do: http.call, with: {connection: itsm, method: PUT, path: "/whole/${z}"}}
