check: tracing-bpf
title: A BPF program watches the kernel or its packets
severity: low
technique: T1014
why: Monitoring tools do that, and so do rootkits.
table: kernel
where: >-
  kind == "bpf" && detail.matches("kprobe|trac|xdp") && name != "hid_tail_call"
inventory: true
on_host:
  - run: grep -ls '^prog_id:\s'${program_id}'$' /proc/[0-9]*/fdinfo/* | cut -d/ -f3 | sort -u
      | xargs -r ps -o pid=,args= -p | tee /dev/stderr | awk '{print $1}' | xargs -rp kill -KILL
advice: This lists the processes that hold it, and asks before it ends them. If it stays, `bpftool -f link` and `bpftool net` show what else does.
fires: {program_id: 7, kind: bpf, detail: kprobe}
passes: {kind: bpf, detail: cgroup_skb}
