# What a trial adds to both labs. The caller lists its hosts in HOSTS.
TEAM_PORT=8080
# The longest time between two searches of a host for signals, with a margin.
SEARCH_SECONDS_MAX=65

# COORDINATOR_TOML: each recipient is a path of team.py.
add_team_connections() {
  local config=$1 name
  printf '\n[hooks]\nlisten = "%s:7443"\n' "$DESK" >>"$config"
  for name in on-call ann ben sam; do
    printf '\n[connections.%s]\nurl = "http://127.0.0.1:%s/%s"\n' $name $TEAM_PORT $name >>"$config"
  done
}

# Lets Cordon page, ask through links, and hold.
connect_team() {
  local hold=--hold-all
  # A hold would end the story before the intruder has left all ways back.
  [ "${CONTAIN:-}" != 1 ] || hold=--no-hold
  desk cordon alert configure --contact webhook:on-call
  desk cordon notice configure $hold --ask={ann=webhook:ann,ben=webhook:ben,sam=webhook:sam}
}

# SCENE_FILE RESULTS_FOLDER COMMAND...: plays the scene with this command, which must call `start_noticing`.
try_scene() {
  local answer=yes
  [[ $1 != */hostile/*.sh ]] || answer=${ANSWER:-nothing}
  MESSAGES=$2/messages.jsonl
  desk setsid -f "$LABS/team.py" $TEAM_PORT "$answer" "$MESSAGES" --roots .config/cordon/roots/coordinator.pem
  soon test -e "$MESSAGES"

  # A hold can pause the scene for hours. So it plays in a process group of its own, which ends with the lab.
  set -m
  play_to_end "$answer" "${@:3}" &
  PLAYER=$!
  set +m
  trap '[ -e "$LAB/status" ] || kill -- -$PLAYER || true; close_lab' EXIT
  desk PYTHONDONTWRITEBYTECODE=1 "$LABS/outcome.py" "$LAB" "$2" --answer "$answer"
}

# ANSWER COMMAND...: leaves the files `ended` and `status` for outcome.py.
play_to_end() {
  trap 'echo $? >"$LAB/status.new"; mv "$LAB/status.new" "$LAB/status"' EXIT
  "${@:2}"
  if [ ! -e "$LAB/began" ]; then
    echo "noticing was never turned on; a story must call \`entry\` or \`scene_is_set\`" >&2
    exit 2
  fi
  touch "$LAB/ended"
  # A search before its time would shorten the seconds until an intruder's page.
  [ "$1" = yes ] || (PATIENCE=$SEARCH_SECONDS_MAX soon grep -q '"kind": "page"' "$MESSAGES") || true
  # The recorder makes an event readable within a second.
  sleep 2
  search_now
}

# Returns once the hosts have learned what is usual.
start_noticing() {
  desk cordon notice configure --on
  search_now
  touch "$LAB/began"
}

# Lets all hosts search for signals, and waits until the cluster has those.
# After a reload an agent searches at once, and stores the time. A signal from outside leaves nothing in its record.
search_now() {
  local host first since_ms
  since_ms=$(date +%s%3N)
  for host in "${HOSTS[@]}"; do
    first=$(pid "$host")
    kill -HUP "$(pgrep -P "$first" -x cordon-agent)"
  done
  for host in "${HOSTS[@]}"; do
    soon jq -e ".looked_ms[1] >= $since_ms and .unreported[0] == []" "$(root_of "$host")/var/lib/cordon/signals.json"
  done
}
