#!/bin/bash
# Runs three pods with runc on a machine of the test bed, as containerd would: shop/web-1, shop/web-2 and shop/client-3.
# Pod N is 10.244.N.2. The Service 10.96.0.1 leads to the first two in turn.
# Usage: pods.sh start | stop | restart N | exec N COMMAND
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
names=(- web-1 web-2 client-3)
layers=/var/lib/containerd/layers

start_pod() {
  local n=$1 id bundle pid
  id=$(head -c 32 /dev/urandom | sha256sum | cut -c1-64)
  bundle=/run/containerd/io.containerd.runtime.v2.task/k8s.io/$id
  echo "$id" >"/run/pod-$n"
  mkdir -p "$bundle/rootfs" "$layers/$id"/{fs,work} "/var/log/pods/shop_${names[n]}_$n/app"
  mount -t overlay -o "lowerdir=$layers/image,upperdir=$layers/$id/fs,workdir=$layers/$id/work" overlay "$bundle/rootfs"
  cat >"$bundle/config.json" <<JSON
{"ociVersion": "1.0.2", "root": {"path": "rootfs"},
 "process": {"args": ["httpd", "-f", "-p", "8080", "-h", "/etc"], "cwd": "/", "env": ["PATH=/bin"], "capabilities": {}},
 "mounts": [{"destination": "/proc", "type": "proc", "source": "proc"}, {"destination": "/dev", "type": "tmpfs", "source": "tmpfs"}],
 "linux": {"cgroupsPath": "cri-containerd-$id.scope", "namespaces": [{"type": "pid"}, {"type": "mount"}, {"type": "ipc"}, {"type": "network"}]},
 "annotations": {"io.kubernetes.cri.container-type": "container", "io.kubernetes.cri.container-name": "app",
  "io.kubernetes.cri.image-name": "busybox:1", "io.kubernetes.cri.sandbox-namespace": "shop",
  "io.kubernetes.cri.sandbox-name": "${names[n]}", "io.kubernetes.cri.sandbox-uid": "$n"}}
JSON
  local log=/var/log/pods/shop_${names[n]}_$n/app/0.log
  runc run --detach --pid-file "$bundle/pid" --bundle "$bundle" "$id" >"$log" 2>&1 </dev/null || { cat "$log" >&2; exit 1; }
  pid=$(<"$bundle/pid")
  ip link add "pod$n" up type veth peer name eth0 netns "$pid"
  ip address add "10.244.$n.1/24" dev "pod$n"
  nsenter --target "$pid" --net sh -ec "ip link set eth0 up; ip address add 10.244.$n.2/24 dev eth0; ip route add default via 10.244.$n.1"
}

case $1 in
start)
  for folder in /run /var/lib /var/log; do mount -t tmpfs tmpfs $folder; done
  mkdir -p $layers/image/{bin,etc,tmp,proc,dev}
  cp /bin/busybox $layers/image/bin/
  chroot $layers/image /bin/busybox --install -s /bin
  echo 'root:x:0:0::/:/bin/sh' >$layers/image/etc/passwd
  for n in 1 2 3; do start_pod $n; done
  echo 127 >/proc/sys/net/ipv4/ip_default_ttl # as on Amazon Linux
  echo 1 >/proc/sys/net/ipv4/ip_forward
  nft 'add table service; add chain service in { type nat hook prerouting priority -100; }
    add rule service in ip daddr 10.96.0.1 dnat to numgen inc mod 2 map { 0 : 10.244.1.2, 1 : 10.244.2.2 }'
  ;;
stop) runc list --quiet | xargs -r -n 1 runc delete --force ;;
restart) ip link delete "pod$2"; runc delete --force "$(<"/run/pod-$2")"; start_pod "$2" ;;
exec) runc exec "$(<"/run/pod-$2")" sh -c "$3" ;;
esac
