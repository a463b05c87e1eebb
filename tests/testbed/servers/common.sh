# Functions that all recipes share. `testbed::servers` copies this file and a recipe into a new folder, and runs the
# recipe there as root, in private mount and PID namespaces. No recipe stops its servers: they end with the namespace.
#
# DIR is the folder. ADDRESS is the IPv4 address to listen on.
# Debian packages: curl iproute2 nftables openssl python3 faketime
set -euo pipefail
: "${DIR:?start this recipe with testbed::servers}" "${ADDRESS:?}"
cd "$DIR"
umask 022

# Starts a program in the background. Its output goes to DIR/NAME.out.
# Usage: background NAME COMMAND...
background() { "${@:2}" >"$DIR/$1.out" 2>&1 </dev/null & }

# Repeats a command until it succeeds. After two minutes it fails and shows the servers' output.
wait_until() {
  local deadline=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    if ((SECONDS > deadline)) || [ -z "$(jobs -r)" ]; then
      tail -n 6 "$DIR"/*.out >&2
      echo "the server did not start; this check still fails: $*" >&2
      exit 1
    fi
    sleep 0.1
  done
}

listens_on() { (: <"/dev/tcp/$ADDRESS/$1"); }

wait_for_ports() {
  local port
  for port in "$@"; do wait_until listens_on "$port"; done
}

# Hides a folder of the computer behind an empty one, for servers that insist on writing there.
make_private() { mount -t tmpfs -o "mode=$(stat -c %a "$1")" tmpfs "$1"; }

# Writes a certificate authority to ca.pem, and a certificate for the given name and for ADDRESS to cert.pem and key.pem.
make_certificate() {
  local new=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30)
  "${new[@]}" -keyout ca-key.pem -out ca.pem -subj "/CN=Test CA of $1"
  "${new[@]}" -keyout key.pem -out cert.pem -subj "/CN=$1" -CA ca.pem -CAkey ca-key.pem \
    -addext "subjectAltName=DNS:$1,IP:$ADDRESS" -addext basicConstraints=critical,CA:FALSE
}

# Tells the test bed that the servers answer, then waits for the namespace to end.
ready() {
  echo '{"ready": true}'
  wait
}
