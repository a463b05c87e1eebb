check: container-host-access
title: A container has rights over its host
severity: medium
technique: T1611
why: With these privileges or mounts, whoever controls the container can reach the host.
containers_only: true
table: containers
where: >-
  !pod.startsWith("kube-system/") && (privileges.exists(one, !(one in ["host_network", "NET_ADMIN"])) || host_mounts.exists(path, path.matches(
  r'^/(|boot|dev|etc|home|proc|root|run|usr|usr/s?bin|var|var/(lib|log))$|(docker|containerd|crio|podman|kubelet)(\.sock)?$'
  ) || path.matches(r'^/etc/(cron|kubernetes|passwd|shadow|ssh|sudoers|systemd)|^/var/spool/cron|/\.(ssh|kube|aws)(/|$)|^/dev/([sv]d|xvd|nvme|mem)')))
identity: [image, privileges, host_mounts]
advice: Agents for logs, storage and networks often need this, so accept your own.
fires: {pod: "", privileges: [], host_mounts: [/run/docker.sock]}
passes: {pod: shop/web-0, privileges: [host_network], host_mounts: [/srv/www]}
