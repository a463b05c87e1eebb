# What `record` and `trial` share: their arguments, and the lanes in which scenes play.
labs=$(cd "$(dirname "$0")" && pwd)
root=${labs%/tests/labs}

fail() {
  echo "$1" >&2
  exit 2
}

# FOLDER_OF_PROGRAMS [SCENE...]: exports BIN and IMAGES, and lists the scripts of the scenes in `files`.
choose_scenes() {
  local program name found
  [ $# -gt 0 ] || fail "$(sed -n '3s/^# //p' "$0")"
  for program in cordon cordon-agent cordon-coordinator; do
    [ -x "$1/$program" ] || fail "$1 has no program $program; build it with \`cargo build\`"
  done
  [ "$(id -u)" = 0 ] || fail "the labs make namespaces and mounts; run this as root"
  BIN=$(realpath "$1")
  IMAGES=$(realpath -m "${IMAGES:-$root/target/labs}")
  export BIN IMAGES
  shift

  shopt -s nullglob
  files=()
  [ $# -gt 0 ] || files=("$labs"/*/{innocent,hostile}/*.sh)
  for name in "$@"; do
    found=("$labs"/*/{innocent,hostile}/"$name".sh)
    [ ${#found[@]} = 1 ] || fail "$name is not the name of one scene; see the folders innocent and hostile of the labs"
    files+=("${found[0]}")
  done
}

# FUNCTION: builds the images, and calls the function with each of `files`. It fails if a call has failed.
for_each_scene() {
  "$labs/intrusion/image" || fail "the image of the lab intrusion could not be built"
  if [[ ${files[*]} == *"$labs/chores/"* ]]; then
    "$labs/chores/image" || fail "the image of the lab chores could not be built"
  fi
  export -f "${1?}"
  printf '%s\0' "${files[@]}" | xargs -0 -n 1 -P "${LANES:-2}" bash -c "$1"' "$1"' "$0"
}
