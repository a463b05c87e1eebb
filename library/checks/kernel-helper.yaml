check: kernel-helper
title: The kernel is set to run an unusual program
severity: medium
technique: T1546
why: Any user can make the kernel run it, such as by a crash.
table: kernel
where: >-
  kind == "helper" && !detail.matches(r'^(/usr)?/s?bin/(modprobe|poweroff|false|python3[\d.]*|jexec|qemu-[\w-]+)$')
  && !detail.matches(r'^(/usr)?/(lib/systemd/systemd-coredump |share/apport/apport |libexec/(abrt-hook-ccpp |qemu-binfmt/))')
identity: [name, detail]
on_host:
  - when: name.contains("/binfmt_misc/")
    run: echo -1 >${name}
  - when: name.endsWith("/core_pattern")
    run: echo core >${name}
  - when: name.endsWith("/modprobe")
    run: echo /sbin/modprobe >${name}
  - when: name.endsWith("/poweroff_cmd")
    run: echo /sbin/poweroff >${name}
  - run: echo >${name}
fires: {kind: helper, detail: /opt/x %p}
passes: {kind: helper, detail: /sbin/modprobe}
