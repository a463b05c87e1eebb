check: tracing-bpf
title: A BPF program watches the kernel or its packets
severity: low
technique: T1014
why: Monitoring tools do that, and so do rootkits.
table: kernel
where: >-
  kind == "bpf" && detail.matches("kprobe|trac|xdp") && name != "hid_tail_call"
advice: Find its process with `bpftool prog show`.
fires: {kind: bpf, detail: kprobe}
passes: {kind: bpf, detail: cgroup_skb}
