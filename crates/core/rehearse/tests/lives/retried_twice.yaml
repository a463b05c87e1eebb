playbook: retried-twice
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: [/a], globs: ["*x"]}, strategy: {fail_when: "false"}}
  look: {needs: [find], targets: all, do: host.info}
  isolate:
    needs: [look.done]
    when: steps.look.here.status == "succeeded"
    targets: all
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: 1h}
    strategy: {barrier: true}
  call: {do: http.call, with: {connection: fw, method: GET, path: /x}}
