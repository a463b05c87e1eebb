check: other-container
title: A container has an unusual image
severity: low
technique: T1610
why: Few hosts of this kind have it, or the baseline lacks it.
table: containers
where: >-
  pod == ""
only_if: [rare, new]
on_host:
  - when: runtime == "docker"
    run: docker update --restart=no ${id} && docker stop ${id}
  - when: runtime == "lxc"
    run: lxc-stop -n ${name}
  - run: grep -qF ${id} /proc/${pid}/cgroup && kill -KILL ${pid}
fires: {runtime: docker, id: a1, pod: ""}
passes: {pod: default/web}
