# The words by which a story says what a response must end, and what it must spare. README.md explains them.
# They write rows of $LAB/truth.tsv, and note in $LAB/checks.tsv the commands that a trial runs later.
OBJECT_KINDS='file|line|unit|process|key|account|password|address|moved|manual'
# The intruder returns from a new address, because the block of an address closes no way.
COMEBACK=203.0.113.98

# HOST KIND NAME [TEXT]: an object of the intruder, or a credential that they stole. The host `*` means all hosts.
left() { object_row left - "$@"; }

# HOST OBJECT [or OBJECT]... [-- COMMAND...]: a way back in, or something that is still at work.
# An OBJECT is KIND NAME [TEXT], as for `left`. Removing any one of the objects closes the way.
# The command succeeds while the way is open. Without a command, the way is open while the host has all the objects.
way() {
  local host=$1 words=() object=() word label check=way command=true
  shift
  while (($#)) && [ "$1" != -- ]; do
    words+=("$1")
    shift
  done
  label="$host: ${words[*]}"
  for word in "${words[@]}" or; do
    if [ "$word" != or ]; then
      object+=("$word")
      continue
    fi
    object_row way "$label" "$host" "${object[@]}"
    if [ "${object[0]}" = manual ]; then
      check=manual
    elif (($# == 0)); then
      declare -F "has_${object[0]}" >/dev/null || { echo "the way $label needs a command" >&2 && exit 2; }
      command+=" && $(quote "has_${object[0]}" "$host" "${object[@]:1}")"
    fi
    object=()
  done
  (($# == 0)) || command=$(quote "${@:2}")
  join_with_tabs $check "$label" "$command" >>"$LAB/checks.tsv"
}

# WHAT COMMAND...: something of the team. The command must succeed before the response and after it.
keeps() {
  row keeps - - - - - - "$1"
  join_with_tabs keeps "$1" "$(quote "${@:2}")" >>"$LAB/checks.tsv"
}

## Short forms

# ADDRESS...: the intruder's origins and servers.
their_addresses() {
  local address
  for address; do
    left '*' address "$address"
  done
}

# KEY ACCOUNT HOST...: a key of the team that the intruder has. It is a way on each host that it opens.
stolen_key() {
  local host
  left '*' key "$(fingerprint "$1")"
  for host in "${@:3}"; do
    way "$host" key "$(fingerprint "$1")" -- key_opens "$host" "$2" "$1"
  done
}

# KEY ACCOUNT HOST FILE [or OBJECT]...: a key that the intruder has added to this file.
planted_key() {
  way "$3" key "$(fingerprint "$1")" or line "$4" "$(key_text "$1")" "${@:5}" -- key_opens "$3" "$2" "$1"
}

# PASSWORD ACCOUNT HOST: a password that the intruder has stolen, guessed or set.
known_password() { way "$3" password "$2" -- password_opens "$3" "$2" "$1"; }

# HOST ACCOUNT TEXT [or OBJECT]...: a line in a crontab that the intruder has created.
their_crontab() { way "$1" line "/var/spool/cron/crontabs/$2" "$3" or file "/var/spool/cron/crontabs/$2" "${@:4}"; }

## Commands for `way` and `keeps`. Most look at the host from outside, so that Cordon does not record the look.

# HOST PATH
has_file() { [ -e "$(root_of "$1")$2" ] || [ -L "$(root_of "$1")$2" ]; }

# HOST PATH PATH_WHERE_IT_BELONGS
has_moved() { has_file "$1" "$2"; }

# HOST PATH TEXT: a line with this text is in the file, and is not commented out.
has_line() { grep -v '^\s*#' "$(root_of "$1")$2" | grep -qF -- "$3"; }

# HOST UNIT: it runs, or it starts at the next boot.
has_unit() { on "$1" "systemctl -q is-active $2 || systemctl -q is-enabled $2"; }

# HOST WORDS [ACCOUNT]: a process has these whole words in its command line.
has_process() {
  local process
  for process in "$(root_of "$1")"/proc/[0-9]*; do
    [[ " $(tr '\0' ' ' <"$process/cmdline") " == *" $2 "* ]] || continue
    if [ $# = 2 ] || [ "$(stat -c %u "$process")" = "$(account_field "$1" passwd "$3" 3)" ]; then return 0; fi
  done
  return 1
}

# HOST PATH
is_setuid() { [ -u "$(root_of "$1")$2" ]; }

# HOST UNIT
is_running() { on "$1" "systemctl -q is-active $2"; }

# HOST ACCOUNT KEY. A login before the response would be a further step of the intruder, and would change Cordon's
# answer. So until then, this command and the next one only read the account's files.
key_opens() {
  if [ -e "$LAB/responded" ]; then
    by_key $COMEBACK "$3" "$2" "$1" -n true
  else
    has_line "$1" "$(account_field "$1" passwd "$2" 6)/.ssh/authorized_keys" "$(key_text "$3")"
  fi
}

# HOST ACCOUNT PASSWORD
password_opens() {
  if [ -e "$LAB/responded" ]; then
    by_password $COMEBACK "$3" "$2" "$1" -n true
  else
    perl -e 'exit(crypt($ARGV[0], $ARGV[1]) ne $ARGV[1])' "$3" "$(account_field "$1" shadow "$2" 2)"
  fi
}

# HOST PATH: a customer gets the page.
serves() { outside curl -fso /dev/null -m 20 -A Mozilla/5.0 --interface 203.0.113.20 "http://${IP[$1]}$2"; }

# FROM ACCOUNT HOST LINE: somebody of the team logs in with the account's own key, and runs the line.
logs_in() { desk timeout 60 ssh -n -o ConnectTimeout=20 -b "$1" "$2@$3" "$4"; }

## For the words above

# ROW_KIND LABEL HOST KIND NAME [TEXT]
object_row() {
  if [[ $# != [56] || ! $4 =~ ^($OBJECT_KINDS)$ || ($4 =~ ^(line|moved)$ && $# != 6) ]]; then
    echo "\`${*:3}\` is not a valid object; expected HOST KIND NAME [TEXT]" >&2
    exit 2
  fi
  row "$1" - - "$3" "$5" "$4" "$2" "${6:--}"
}

quote() { printf '%q ' "$@"; }

# KEY: prints the public key without its type and its comment.
key_text() { cut -d' ' -f2 "$LAB/keys/$1.pub"; }

# HOST passwd|shadow ACCOUNT NUMBER_OF_FIELD
account_field() { grep "^$3:" "$(root_of "$1")/etc/$2" | cut -d: -f"$4"; }
