# shellcheck shell=bash
# What the tests in this folder share. They set `work` and define `cordon`.
repository=$PWD

step() { printf '\n== %s (at %d s)\n' "$*" "$SECONDS"; }
fail() { echo "FAILED: $*" >&2; exit 1; }
await() {
  local deadline=$((SECONDS + 300))
  until "$@" >"${work:?}/last" 2>&1; do
    [ $SECONDS -lt $deadline ] || { cat "$work/last"; fail "after five minutes: $*"; }
    sleep 1
  done
}
says() { local pattern=$1; shift; "$@" 2>&1 | grep -E -- "$pattern"; }
never() { if "$@"; then fail "this must fail: $*"; fi; }
# As `says`, for a command whose exit code is a verdict. Its output stays in the file `said`.
shows() { "${@:2}" >said 2>&1 || true; cat said; grep -qE -- "$1" said; }
tells() { shows "$@" || fail "it did not say: $1"; }
online() { [ "$(cordon agent list --online -o jsonl | wc -l)" = 2 ]; }

# Prints the Nth block of commands: first the two that set up the tutorial's hosts, and then those of the first playbook.
tutorial_block() {
  awk -v n="$1" '/^```/ { inside = $0 == "```sh" && ++seen == n; next } inside { print; found = 1 } END { exit !found }' \
    <(sed '/^## 3/,$d' "$repository/docs/start/tutorial.md") "$repository/docs/start/first-playbook.md" || fail "the tutorial has no block $1"
}

# Puts the agent of `programs` and its unit on a booted machine.
copy_agent_to() {
  strip -o agent "${programs:?}/cordon-agent"
  vm ssh "root@$1" 'cat >/usr/local/bin/cordon-agent && chmod +x /usr/local/bin/cordon-agent' <agent
  sed 's|/usr/bin/cordon|/usr/local/bin/cordon|' "$repository/packaging/systemd/cordon-agent.service" |
    vm ssh "root@$1" 'cat >/etc/systemd/system/cordon-agent.service'
}
