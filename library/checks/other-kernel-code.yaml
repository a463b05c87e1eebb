check: other-kernel-code
title: The kernel has unusual code
severity: low
technique: T1547.006
why: Few hosts of this kind have it, or the baseline lacks it.
table: kernel
where: >-
  kind == "module" && !name.matches("^(nf|xt_|ip6?t|nls_)|_diag$") || kind == "bpf" && !detail.startsWith("cgroup")
only_if: [rare, new]
on_host:
  - when: kind == "module"
    run: rmmod -- ${name}
  - run: grep -ls '^prog_id:\s'${program_id}'$' /proc/[0-9]*/fdinfo/* | cut -d/ -f3 | sort -u
      | xargs -r ps -o pid=,args= -p | tee /dev/stderr | awk '{print $1}' | xargs -rp kill -KILL
fires: {kind: module, name: x}
passes: {kind: module, name: tcp_diag}
