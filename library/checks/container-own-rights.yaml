check: container-own-rights
title: A container has more than the usual rights, or mounts of its host
severity: medium
technique: T1611
why: Parts of Kubernetes need them, and intruders hide their pods among those.
containers_only: true
table: containers
where: >-
  size(privileges) + size(host_mounts) > 0
identity: [image, privileges, host_mounts]
inventory: true
fires: {privileges: [privileged], host_mounts: []}
passes: {privileges: [], host_mounts: []}
