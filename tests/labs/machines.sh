# What both labs share: machines in namespaces that have no way out, and a coordinator among them.
# The caller sets IMAGE_ROOT, the root folder of all booted machines. scenes.sh sets BIN and IMAGES.
set -eu
PATH=$PATH:/usr/sbin:/sbin
LABS=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
DESK=10.20.0.1

# Makes the folder LAB and the machine `desk`, which is the router and runs the coordinator. All of it ends with the script.
open_lab() {
  local cgroups
  cgroups=$(findmnt -nt cgroup2 -o TARGET | head -n 1)
  LAB=$(mktemp -d -t cordon-lab-XXXXXX)
  CGROUP=${cgroups:?the labs need cgroup v2}/${LAB##*/}
  trap close_lab EXIT
  trap 'exit 1' INT TERM
  mkdir "$LAB"/{bin,home,keys}
  start_namespaces desk bash -c 'while :; do sleep 1000; done'
  # Without a fixed address, the bridge takes that of one of its ports, and changes it when hosts come and go.
  desk sh -ec "hostname desk
    ip link set lo up
    ip link add lan address 02:00:00:00:00:01 type bridge
    ip link set lan up
    ip address add $DESK/24 dev lan
    sysctl -qw net.ipv4.ip_forward=1"

  printf '%s\n' 'User sam' "IdentityFile $LAB/keys/%r" 'BatchMode yes' \
    'StrictHostKeyChecking no' 'UserKnownHostsFile /dev/null' 'LogLevel ERROR' >"$LAB/ssh_config"
  printf '#!/bin/sh\nexec /usr/bin/ssh -F %s/ssh_config "$@"\n' "$LAB" >"$LAB/bin/ssh"
  chmod +x "$LAB/bin/ssh"
  new_key sam sam@shop
}

close_lab() {
  local file
  # A second interrupt must not leave machines behind.
  trap '' INT TERM
  for file in "$LAB"/*.pid; do
    [ ! -e "$file" ] || halt "$(basename "$file" .pid)"
  done
  [ ! -d "$CGROUP" ] || soon find "$CGROUP" -depth -type d -delete
  rm -rf --one-file-system "$LAB"
}

# Starts the coordinator. Noticing is off, so that no trace or hold changes a host. A trial turns it on later.
start_cordon() {
  local config=$LAB/home/.local/share/cordon/coordinators/c1/coordinator.toml
  desk cordon up --address $DESK --operator sam
  desk cordon down
  # A lab stores a few megabytes, so it need not stop when a large disk is nine tenths full.
  printf '\n[disk]\nevidence_free_percent_min = 0\nruns_free_percent_min = 0\n' >>"$config"
  [ -z "${LIVE:-}" ] || add_team_connections "$config"
  desk cordon up
  [ -z "${LIVE:-}" ] || connect_team
  desk cordon notice configure --off
  desk cordon agent installer --allow-logs
}

# HOST ADDRESS: installs the agent as an admin would, and waits until the host records.
install_agent() {
  desk sh -ec "ssh $2 sudo sh <cordon-install.sh"
  desk cordon agent confirm "$1" --confirm
  soon is_recording "$1"
}

is_recording() { desk cordon -o json agent show "$1" | grep -q '"state": *"recording"'; }

# SCENE_FILE OUTPUT_FILE BEGAN_MS ARGUMENT...: writes the scene. The further arguments are for dump.py.
dump() {
  # The recorder writes its last events within this time.
  sleep 8
  desk "$LABS/dump.py" --about "$(sed -n '1s/^# //p' "$1")" --to "$2" --began-ms "$3" \
    --private "$LAB" --private "$IMAGES" "${@:4}"
}

# NAME COMMENT
new_key() { ssh-keygen -qt ed25519 -N '' -C "$2" -f "$LAB/keys/$1"; }

# COMMAND...: repeats the command until it succeeds. After PATIENCE seconds, the script fails.
soon() {
  local end=$((SECONDS + ${PATIENCE:-240}))
  until "$@" &>/dev/null; do
    if ((SECONDS >= end)); then
      echo "gave up on: $*" >&2
      exit 2
    fi
    sleep 0.5
  done
}

# MACHINE: prints the id of its first process, or fails if it has ended.
pid() {
  local parent
  parent=$(cat "$LAB/$1.pid") && [ -n "$parent" ] && pgrep -P "$parent"
}

gone() { ! pid "$1"; }

# MACHINE [OPTION_OF_NSENTER...] COMMAND...
enter() {
  local first
  first=$(pid "$1") && nsenter -t "$first" -m -u -i -n -p "${@:2}"
}

# COMMAND...: runs it where `cordon` and `ssh` work.
desk() {
  enter desk --wd="$LAB/home" env -i TERM=xterm LANG=C.UTF-8 HOME="$LAB/home" PATH="$LAB/bin:$BIN:/usr/sbin:/usr/bin" "$@"
}

# MACHINE SCRIPT: runs it as root and without sshd, so that it leaves no login.
on_machine() {
  enter "$1" -r -w env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 bash -ec "$2"
}

# MACHINE: prints its root folder. The recorder does not see what is done there from outside.
# For a machine that has ended it prints a folder that does not exist, so that no caller writes to this computer instead.
root_of() { echo "/proc/$(pid "$1")/root"; }

# NAME COMMAND...: runs the command as the first process of new namespaces.
start_namespaces() {
  setsid unshare -m -u -i -n -p --kill-child --mount-proc --propagation private "${@:2}" &>>"$LAB/$1.log" </dev/null &
  echo $! >"$LAB/$1.pid"
  disown
  soon pid "$1"
}

# MACHINE ADDRESS: gives it a cable to `desk`, whose end there has the machine's name.
wire() {
  ip link add "$1" netns "$(pid desk)" type veth peer name eth0 netns "$(pid "$1")"
  desk ip link set "$1" up
  enter "$1" sh -ec "ip link set lo up
    ip link set eth0 up
    ip address add $2/24 dev eth0
    ip route add default via ${2%.*}.1"
}

# NAME ADDRESS: boots a machine with systemd. A machine that was halted keeps its disk.
# NAMES has further lines for its /etc/hosts. WWW names a folder that the machine can read as /srv/www.
boot() {
  local etc=$LAB/$1/upper/etc
  mkdir -p "$CGROUP/$1"
  if [ ! -d "$etc" ]; then
    mkdir -p "$etc/ssh" "$LAB/$1"/{work,root}
    echo "$1" >"$etc/hostname"
    tr -d - </proc/sys/kernel/random/uuid >"$etc/machine-id"
    ssh-keygen -qt ed25519 -N '' -C "$1" -f "$etc/ssh/ssh_host_ed25519_key"
    printf '127.0.0.1 localhost\n%s %s\n%s\n' "$2" "$1" "${NAMES:-}" >"$etc/hosts"
  fi
  start_namespaces "$1" "$LABS/init" "$LAB/$1" "$IMAGE_ROOT" "$CGROUP/$1" "${WWW:-}"
  # The kernel removes the cable of a halted machine a little later.
  soon desk test ! -e "/proc/sys/net/ipv4/conf/$1"
  wire "$1" "$2"
  desk ip link set "$1" master lan
  touch "$LAB/$1/wired"
  # Until the machine has changed its root folder, a script would run among the files of this computer.
  soon has_own_root "$1"
  soon on_machine "$1" 'systemctl is-active multi-user.target'
}

has_own_root() {
  local root
  root=$(root_of "$1") && [ -e "$root/run/sshd.pid" ] && [ ! -e "$root$LAB/$1.pid" ]
}

# NAME: ends all processes of the machine.
halt() {
  local first
  # The id in the file may belong to another process by now.
  if grep -qsa kill-child "/proc/$(cat "$LAB/$1.pid")/cmdline" && first=$(pid "$1"); then
    kill -KILL "$first" || true
    soon gone "$1"
  fi
  [ ! -d "$CGROUP/$1" ] || soon find "$CGROUP/$1" -depth -type d -delete
  rm "$LAB/$1.pid"
}
