# What CONTAIN=1 adds to the trial of a story: the plan is carried out, and the commands of `way` and `keeps` are run.
# Longer than systemd waits before it restarts a story's tunnel.
RESTART_SECONDS=25

# RESULTS_FOLDER: replaces the outcome of the trial.
try_plan() {
  local results=$1
  keep_shop
  joins "$COMEBACK"
  cp "$LAB/truth.tsv" "$results"
  respond prepare "$results"
  if [ -e "$results/response.json" ]; then
    run_checks "$results/checks-before.tsv"
    if grep -P '^\w+\tno\t' "$results/checks-before.tsv" >&2; then
      echo "before the response, each way must be open and each thing of the team must work; those above do not" >&2
      exit 2
    fi
    touch "$LAB/responded"
    try_items default "$results"
    try_items offered "$results"
  fi
  PYTHONDONTWRITEBYTECODE=1 "$LABS/judge.py" "$results" >"$results/outcome"
}

# default|offered RESULTS_FOLDER
try_items() {
  respond "$1" "$2"
  [ -e "$2/$1.json" ] || return 0
  sleep $RESTART_SECONDS
  run_checks "$2/checks-$1.tsv"
}

# What must go on working in every story. A login with a stolen key need not.
keep_shop() {
  local host admin
  for host in "${HOSTS[@]}"; do
    for admin in sam ann ben; do
      is_stolen $admin || keeps "the login of $admin on $host" logs_in "$LAPTOP" $admin "$host" 'sudo -n true'
    done
    if [ "$host" != db-1 ] && ! is_stolen deploy; then
      keeps "the deploy to $host" logs_in "$CI" deploy "$host" 'sudo -n systemctl reload nginx'
    fi
    keeps "ps on $host" on "$host" 'ps -p 1 -o comm= | grep -qx systemd'
    keeps "cron on $host" is_running "$host" cron.service
    keeps "the disk check on $host" has_line "$host" /etc/cron.d/disk /usr/bin/df
  done
  for host in web-1 web-2; do
    keeps "the shop on $host" serves $host /
  done
  keeps "the database's file" has_file db-1 /var/lib/shop/shop.db
  keeps "the settings in /etc/shop/app.env" has_line app-1 /etc/shop/app.env PAYMENT_TOKEN
  is_stolen backup || keeps "the backup" on app-1 'timeout 60 ssh -n dbbackup@db-1 sudo sqlite3 /var/lib/shop/shop.db .dump >/dev/null'
}

# KEY
is_stolen() { cut -f 1,5 "$LAB/truth.tsv" | grep -qxF "left"$'\t'"$(fingerprint "$1")"; }

# OUTPUT_FILE: gets the kind of each check, `yes` if its command has succeeded or else `no`, and its label.
run_checks() {
  local kind label command answer
  while IFS=$'\t' read -r kind label command; do
    answer=yes
    eval "$command" </dev/null >/dev/null || answer=no
    join_with_tabs "$kind" $answer "$label"
  done <"$LAB/checks.tsv" >"$1"
}

respond() { desk PYTHONDONTWRITEBYTECODE=1 "$LABS/respond.py" "$@"; }
