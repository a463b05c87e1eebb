#!/bin/sh
# Makes this server a coordinator of a Cordon cluster. Made by `cordon cluster add`.
# Run it as root, on one server only. It is safe to run again there. It has secret keys, so delete it afterwards.
carriage_return=
[ -z "$carriage_return" ] || { echo "cordon-join: this file has Windows line ends: copy it as binary" >&2; exit 1; } #
set -eu
umask 077
PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin

say() { echo "cordon-join: $*" >&2; }
fail() { say "$*"; exit 1; }

config=/etc/cordon/coordinator.toml
[ "$(id -u)" = 0 ] || fail "run this as root, or with sudo"
[ -d /run/systemd/system ] || fail "this server has no systemd: see docs/guides/deployment.md#2-start-the-coordinators"
# Beside the member's later home, because /tmp may be small, and a move within one file system cannot stop halfway.
files=$(mktemp -d /var/lib/cordon-join.XXXXXX)
complete=false
finish() {
  status=$?
  rm -rf "$files"
  [ $status != 0 ] || $complete || fail "this file is empty or was cut short: write or copy it again"
}
trap finish EXIT
trap 'exit 1' HUP INT TERM

unpack() {
  mkdir -p "$(dirname "$files/$1")"
  if ! base64 -d >"$files/$1" || ! echo "$2  $files/$1" | sha256sum -c >/dev/null 2>&1; then
    fail "cannot unpack the included $1: copy this file again, and check the free space in /var/lib"
  fi
}

# A coordinator that is installed stays, so a server of another architecture can use its own package.
install_program() {
  if command -v cordon-coordinator >/dev/null; then
    say "using the installed $(cordon-coordinator --version)"
    return
  fi
  set -- /usr/local/bin/cordon-coordinator
  if [ -f "$files/cordon" ]; then
    install -D -m 755 "$files/cordon" /usr/local/lib/cordon/cordon
    printf '#!/bin/sh\nexec /usr/local/lib/cordon/cordon __coordinator "$@"\n' >"$files/cordon-coordinator"
  fi
  install -D -m 755 "$files/cordon-coordinator" "$1.new"
  if ! "$1.new" --version >/dev/null; then
    rm -f "$1.new" /usr/local/lib/cordon/cordon
    fail "the included program does not run on this server: install the package cordon-coordinator, and run this again"
  fi
  mv "$1.new" "$1"
}

install_service() {
  getent passwd cordon >/dev/null ||
    useradd --system --user-group --home-dir /var/lib/cordon-coordinator --shell /usr/sbin/nologin cordon
  ! systemctl cat cordon-coordinator >/dev/null 2>&1 || return 0
  sed "s|/usr/bin/cordon-coordinator|$(command -v cordon-coordinator)|" "$files/unit" >/etc/systemd/system/cordon-coordinator.service
  systemctl daemon-reload
}

# CLUSTER_ID RAFT_ID
is_this_member() {
  grep -qx "id = \"$1\"" $config && [ "$(sed -n '/^raft_id = /{s///p;q}' $config)" = "$2" ]
}

# CLUSTER_ID RAFT_ID NAME
main() {
  complete=true
  mkdir "$files/member/data"
  umask 022
  if [ -e $config ]; then
    is_this_member "$1" "$2" ||
      fail "this server has another coordinator: stop it, move $config and /var/lib/cordon-coordinator aside, and run this again"
    systemctl enable --now cordon-coordinator
  else
    install_program
    install_service
    sh "$files/setup" "$files/member"
  fi
  say "$3 has started. \`cordon cluster status\` shows it as a follower once it has caught up"
}
