playbook: soak
version: 1
steps:
  put:
    foreach: {in: '["a", "b", "c"]', as: x}
    do: http.call
    with: {connection: cmdb, method: PUT, path: "/${x}"}
    strategy: {waves: [2], soak: 30s, fail_when: failed > 2}
