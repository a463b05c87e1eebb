# shellcheck shell=bash
# What packaging/test and packaging/test-machines share. They set `work` and define `cordon`.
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
online() { [ "$(cordon agent list --online -o jsonl | wc -l)" = 2 ]; }

# Prints the Nth block of commands: first the two that set up the tutorial's hosts, and then those of the first playbook.
tutorial_block() {
  awk -v n="$1" '/^```/ { inside = $0 == "```sh" && ++seen == n; next } inside { print; found = 1 } END { exit !found }' \
    <(sed '/^## 3/,$d' "$repository/docs/start/tutorial.md") "$repository/docs/start/first-playbook.md" || fail "the tutorial has no block $1"
}
