playbook: probe
version: 1
steps:
  block:
    foreach: {in: "['a', 'b', 'c']", as: ip}
    do: http.call
    with: {connection: fw, method: PUT, path: "/block/${ip}"}
    retry: {max: 1, initial: 1s}
    probe: {do: http.call, with: {connection: fw, method: GET, path: "/block/${ip}", accept: [200, 404]}, expect: output.status == 200}
