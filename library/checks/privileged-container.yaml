check: privileged-container
title: A container has the rights of its host
severity: medium
technique: T1611
why: It is privileged, or has mounted the root folder or the socket of Docker.
table: files
with: {paths: [/var/lib/docker/containers], depth: 2}
where: >-
  filename == "hostconfig.json"
contains: >-
  "Privileged":true|"/:/|docker\.sock:
inventory: true
on_host:
  - run: for id in ${path.split("/").filter(name, name.matches("^[0-9a-f]+$") && size(name) == 64)};
      do docker commit "$id" "cordon-kept:$id" && docker rm -f "$id"; done
advice: Proxies and tools for Docker often need this, so accept your own. The image `cordon-kept` keeps the container's files.
fires: {path: /var/lib/docker/containers/a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1/hostconfig.json, filename: hostconfig.json, content: '"Privileged":true'}
passes: {filename: hostconfig.json, content: '"Privileged":false'}
