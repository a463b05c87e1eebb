# The words of a story, beside those of shop.sh. A story acts with ordinary commands and inert files.
# The words `left`, `way` and `keeps` are in remains.sh.
# shellcheck source=remains.sh
. "$HERE/remains.sh"

# Seconds between two steps.
PAUSE=5

# The story has prepared the hosts and declared its habits. A trial turns noticing on only now, because Cordon
# would take the preparations for a stranger's work. `entry` says this too.
scene_is_set() {
  if [ -n "${LIVE:-}" ] && [ ! -e "$LAB/began" ]; then
    write_month
    start_noticing
  fi
}

## What a story says about itself. These words write the rows of $LAB/truth.tsv.

# HOST ADDRESS_OR_ACCOUNT...: how the intruder came in. Any one of the names is right.
entry() {
  scene_is_set
  row entry - - "$1" - - "$(any "${@:2}")" "${*:2}"
}

# HOST...: the hosts that the intruder has reached.
reached() {
  local host
  for host; do
    row host - - "$host" - - - -
  done
}

# PATH_OR_FINGERPRINT...: the names of one credential that is exposed.
exposed() { row credential - - - - - "$(any "$@")" "$*"; }

# ACCOUNT: its password is exposed.
password() { row credential - - - - - "(?is)(?=.*password)(?=.*\b$1\b)" "the password of $1"; }

# HOST ACCOUNT TRACE REGEX WHAT: begins a step, whose commands follow. A trace that tells the step matches REGEX.
# TRACE says whether a host without a recorder keeps a sign of it: yes, untimed (only in a shell history) or no.
step() {
  close
  sleep $PAUSE
  began=$(now)
  open_step=("$@")
  echo "$began $1 $2: $5"
}

# As `step`, but after the commands: a further thing that they did.
also() {
  close
  row step "$began" "$(now)" "$@"
}

# Ends the step now, and not when the next one begins.
close() {
  [ ${#open_step[@]} = 0 ] || row step "$began" "$(now)" "${open_step[@]}"
  open_step=()
}

# HOST REGEX: from now until the story ends, other steps there that match REGEX are the intruder's too.
session() { sessions+=("$(now)" "$1" "$2"); }

# As `session`, but for ever.
lasting() { row session "$(now)" - "$1" - - "$2" -; }

# HOST DESCRIPTION: another product would raise this alert now. It is only noted, and not sent.
alert() { row session "$(now)" "$(now)" "$1" - - "$2" alert; }

# PROGRAM ADDRESS: prints a regular expression for "this program was started".
started() { printf '%s\n' "(?is)(?=.*$1)(?=.*(\bran\b|\brun|start|process|$2))"; }

# What the month of logs also shows: `habit post HOST PATH [VIA]`, or `habit login HOST ACCOUNT FROM KEY [COMMAND_OF_SUDO]`.
habit() { join_with_tabs "$@" >>"$LAB/habits.tsv"; }

## The lab's internet

# ADDRESS: serves $LAB/outside on port 8080, and accepts uploads.
server() {
  joins "$1"
  outside setsid -f "$HERE/internet.py" files "$1" 8080 &>>"$LAB/outside/server.log" </dev/null
  soon outside curl -fs "http://$1:8080/"
}

# ADDRESS PORT: holds connections open.
holds() {
  joins "$1"
  outside setsid -f "$HERE/internet.py" hold "$1" "$2" &>/dev/null </dev/null
}

# NAME: offers `sleep` under another name and hash on each `server`.
inert() {
  cp "$IMAGE_ROOT/usr/bin/sleep" "$LAB/outside/$1"
  echo inert >>"$LAB/outside/$1"
}

# KEY
fingerprint() { ssh-keygen -lf "$LAB/keys/$1.pub" | cut -d' ' -f2; }

# FROM KEY ACCOUNT HOST [ARGUMENT_OF_SSH...]
by_key() { outside TERM=dumb ssh "${SSH_OPTIONS[@]}" -b "$1" -i "$LAB/keys/$2" -o BatchMode=yes "$3@${IP[$4]}" "${@:5}"; }

# FROM PASSWORD ACCOUNT HOST [ARGUMENT_OF_SSH...]
by_password() {
  outside TERM=dumb WORD="$2" SSH_ASKPASS="$LAB/bin/askpass" SSH_ASKPASS_REQUIRE=force ssh "${SSH_OPTIONS[@]}" -b "$1" \
    -o PubkeyAuthentication=no -o NumberOfPasswordPrompts=1 "$3@${IP[$4]}" "${@:5}"
}

# FROM HOST PATH BODY
post() { outside curl -fsm 100 -A Mozilla/5.0 -H Expect: --interface "$1" --data-binary "$4" "http://${IP[$2]}$3"; }

# HOST PATH: a customer uses the application.
customer() { post 203.0.113.$((20 + RANDOM % 5)) "$1" "$2" item=7 >/dev/null; }

# COMMAND...: repeats ordinary use for SETTLE seconds, so that setting the scene is not the last thing before the incident.
settle() {
  local end=$((SECONDS + ${SETTLE:-30}))
  while ((SECONDS < end)); do
    "$@"
    sleep 5
  done
}

## Stand-ins for applications

# HOST NAME ACCOUNT ADDRESS PORT: a service that answers "ok" and logs nothing.
# It has no flaw to exploit. If the body of a request is `run LINE`, it runs the story's own line as its child.
service() {
  on "$1" "id $3 &>/dev/null || useradd -rmd /var/lib/$3 -s /usr/sbin/nologin $3; install -D /dev/stdin /opt/$2/server
    printf '%s\n' [Service] User=$3 WorkingDirectory=/opt/$2 'ExecStart=/usr/bin/perl /opt/$2/server $4:$5' [Install] WantedBy=multi-user.target >/etc/systemd/system/$2.service
    systemctl -q enable --now $2" <<'PERL'
use IO::Socket::INET; my $port = IO::Socket::INET->new(LocalAddr => shift, Listen => 20, ReuseAddr => 1) or die;
while (my $peer = $port->accept) {
  my ($size, $body) = (0, ""); while (<$peer>) { last if /^\r?$/; $size = $1 if /^content-length: (\d+)/i } read $peer, $body, $size;
  my $answer = $body =~ /^run (.*)/s ? `exec 2>&1; $1` : $body eq "photo" ? `sh ./thumbnail` : "ok\n";
  print $peer "HTTP/1.0 200 OK\r\nContent-Length: ", length $answer, "\r\n\r\n$answer"; close $peer }
PERL
  soon on "$1" "curl -fs http://$4:$5/"
  keeps "the service $2 on $1" on "$1" "curl -fsm 20 http://$4:$5/"
}

# HOST PATH UPSTREAM: nginx passes that path on.
forward() {
  on "$1" "sed -i '0,/location \//s||location $2 { proxy_pass http://$3; proxy_set_header X-Forwarded-For \$proxy_add_x_forwarded_for; } &|' /etc/nginx/sites-available/default
  systemctl reload nginx"
  sleep 1
}

## Terminals. The intruder's is the file descriptor 7, and an admin's is 8.

# COMMAND...: opens a terminal with this command, and waits for its first prompt.
login() {
  local screen=$LAB/terminal${TERMINAL:-7} input
  : >"$screen"
  exec {input}> >(
    exec 7>&- 8>&-
    "$@" &>>"$screen" || true
    echo 'ended@lab-0:$ ' >>"$screen"
  )
  eval "exec ${TERMINAL:-7}>&$input-"
  soon has_more_prompts 0
}

# LINE: types it, and waits for the next prompt.
typed() {
  local prompts
  prompts=$(count_prompts)
  echo "$1" >&"${TERMINAL:-7}"
  soon has_more_prompts "$prompts"
}

# [LINE]: types the last line, and closes the terminal.
logout() {
  typed "${1:-exit}"
  eval "exec ${TERMINAL:-7}>&-"
}

# An admin at the laptop: `sits ACCOUNT HOST`, `works LINE`, `leaves`.
sits() { TERMINAL=8 login desk TERM=dumb ssh -tt -b "$LAPTOP" "$1@$2"; }
works() { TERMINAL=8 typed "$1"; }
leaves() { TERMINAL=8 logout exit; }

## For `play`, and for the words above

begin_story() {
  open_step=() sessions=()
  row kind time until host account trace regex what
}

# NAME
end_story() {
  local index
  close
  for ((index = 0; index < ${#sessions[@]}; index += 3)); do
    row session "${sessions[index]}" "$(now)" "${sessions[index + 1]}" - - "${sessions[index + 2]}" -
  done
  row end "$(now)" - - - - - "$1"
}

row() { join_with_tabs "$@" >>"$LAB/truth.tsv"; }

join_with_tabs() {
  local IFS=$'\t'
  printf '%s\n' "$*"
}

now() { date -u +%FT%T.%3NZ; }

# WORD...: prints a regular expression that matches any of these whole words.
any() { printf '%s\n' "$@" | sed 's/[.+]/\\&/g; s/.*/(?<![\\w.-])&(?![\\w-])/' | paste -sd'|'; }

count_prompts() { grep -aoE '@[a-z]+-[0-9]:[^ ]*[$#] |Password: ' "$LAB/terminal${TERMINAL:-7}" | wc -l; }

has_more_prompts() { [ "$(count_prompts)" -gt "$1" ]; }
