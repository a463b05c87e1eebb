#!/bin/sh
# Enrols this host in a Cordon cluster. Made by `cordon host installer`.
# Run it as root. It is safe to run again. Its token is a secret in its last line, or in CORDON_ENROLL_TOKEN.
# It upgrades an older agent. With --reinstall, it also replaces another build of the same release.
# With --remove, it removes the agent. With --name NAME, it enrols a new host under that name.
# With --image, it prepares this disk, and each machine that starts from a copy of it enrols at its first boot.
# With --proxy URL, the agent reaches the cluster through that HTTP proxy.
carriage_return=
[ -z "$carriage_return" ] || { echo "cordon-install: this file has Windows line ends: copy it as binary" >&2; exit 1; } #
set -eu
umask 022
PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin

say() { echo "cordon-install: $*" >&2; }
fail() { say "$*"; exit 1; }
has() { command -v "$1" >/dev/null; }
has_systemd() { [ -d /run/systemd/system ]; }

given_token=${CORDON_ENROLL_TOKEN:-} usual_proxy=${https_proxy:-${HTTPS_PROXY:-}}
unset CORDON_ENROLL_TOKEN
# sudo clears the environment and logs its arguments, so these values go through standard input.
if [ "$(id -u)" != 0 ] && [ -n "$given_token" ] && [ -f "$0" ] && has sudo; then
  # shellcheck disable=SC2016
  printf '%s\n' "$given_token" "$usual_proxy" "${no_proxy:-${NO_PROXY:-}}" |
    sudo sh -c 'read -r t; read -r p; read -r n; CORDON_ENROLL_TOKEN=$t https_proxy=$p no_proxy=$n exec sh "$@"' sh "$0" "$@"
  exit
fi

mode='' asked_name='' asked_proxy='' agent_files=''
while [ $# != 0 ]; do
  case "$mode:$1:${2:-}" in
  :--reinstall:* | :--remove:* | :--image:*) mode=$1 ;;
  :--name:?*) mode=$1 asked_name=$2 && shift ;;
  *:--proxy:?*) asked_proxy=$2 && shift ;;
  *) fail "cannot use the argument $1. Give --proxy URL, and at most one of --image, --reinstall, --remove and --name NAME" ;;
  esac
  shift
done
config=/etc/cordon/agent.toml
unit=/etc/systemd/system/cordon-agent.service
image_unit=$unit.d/image.conf
mark=' # from the installer'
connect_seconds=60

[ "$(id -u)" = 0 ] || fail "run this as root, or with sudo"
files=$(mktemp -d)
complete=false staged='' installation=
finish() {
  status=$?
  rm -rf "$files"
  rm -f ${staged:+"$staged"} ${installation:+"$installation"}
  # The line of `cordon host installer` has fetched this script into a temporary file.
  case $0 in */cordon-fetched.??????) rm -f "$0" ;; esac
  [ $status != 0 ] || $complete || fail "this file was cut short: copy it again"
}
trap finish EXIT

unpack() {
  base64 -d >"$files/$1" && echo "$2  $files/$1" | sha256sum -c >/dev/null 2>&1 ||
    fail "cannot unpack the included $1: copy this file again, and check the free space in $files"
}

# Fetches those of `agent_files` that this host can use, from the first of these coordinators that has them.
# The hashes vouch for the files, so the coordinator's certificate need not.
fetch_agent() {
  for entry in $agent_files; do
    file=$files/${entry%:*} sha256=${entry#*:}
    case $entry in deb:*) has apt-get || continue ;; rpm:*) has rpm || continue ;; esac
    for endpoint in "$@"; do
      (
        [ -z "$asked_proxy" ] || export https_proxy="$asked_proxy" no_proxy='' NO_PROXY=''
        curl -fsSgk --connect-timeout 5 --speed-limit 1 --speed-time 120 -o "$file" "https://$endpoint/install/$sha256"
      ) || continue
      if echo "$sha256  $file" | sha256sum -c >/dev/null 2>&1; then continue 2; fi
      say "$endpoint has sent a file with the WRONG hash"
    done
    fail "cannot fetch the agent from $*. Check the way there and the free space in $files, or make a new line with \`cordon host installer\`"
  done
}

# MODE FROM TO: an installation that is cut off must leave no half of a file.
put() { install -D -m "$1" "$2" "$3.new" && sync "$3.new" && mv "$3.new" "$3"; }

# False also for what an interrupted installation has left.
is_installed() {
  has cordon-agent && [ -n "$(cordon-agent --version 2>/dev/null)" ] || return 1
  find_agent
  [ $kind != deb ] || [ ! -f "$files/deb" ] || dpkg-query -W -f '${Status}' cordon-agent | grep -q ' installed$'
}

install_agent() {
  if [ -f "$files/deb" ] && has apt-get; then
    [ "$(dpkg-deb -f "$files/deb" Package)" = cordon-agent ] || fail "the included deb is not the package cordon-agent"
    mv "$files/deb" "$files/cordon-agent.deb"
    # apt also installs nftables. Without a mirror, dpkg still installs the agent.
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq -o Dpkg::Options::=--force-confold "$files/cordon-agent.deb" ||
      dpkg -i --force-confold "$files/cordon-agent.deb"
  elif [ -f "$files/rpm" ] && has rpm; then
    [ "$(rpm -qp --qf '%{NAME}' "$files/rpm")" = cordon-agent ] || fail "the included rpm is not the package cordon-agent"
    rpm -U --replacepkgs "$files/rpm"
  elif [ -f "$files/program" ]; then
    put 755 "$files/program" /usr/local/bin/cordon-agent
    if ! /usr/local/bin/cordon-agent --version >/dev/null; then
      rm /usr/local/bin/cordon-agent
      fail "the included agent does not run on this host: write the installer with --include and a package for it"
    fi
  else
    fail "cordon-agent is not installed, and this script has none for this host: install it, or write the installer with --include"
  fi
}

# An equal unit is not written again, because a written unit is a signal that Cordon traces.
write_unit() {
  sed -i 's|/usr/bin/cordon-agent|/usr/local/bin/cordon-agent|' "$files/unit"
  ! cmp -s "$files/unit" $unit || return 0
  [ ! -f $unit ] || cp -p $unit $unit.previous || return 1
  put 644 "$files/unit" $unit && { ! has_systemd || systemctl daemon-reload; }
}

# Sets `agent` to the installed program, `kind` to how it was installed, and `state` to its state folder.
find_agent() {
  agent=$(readlink -f "$(command -v cordon-agent)")
  if dpkg-query -S "$agent" 2>/dev/null | grep -q '^cordon-agent:'; then kind=deb
  elif [ "$(rpm -qf --qf '%{NAME}' "$agent" 2>/dev/null)" = cordon-agent ]; then kind=rpm
  elif [ "$agent" = /usr/local/bin/cordon-agent ]; then kind=program
  else kind=other
  fi
  state=$([ ! -f $config ] || sed -n "s/^[[:space:]]*state_dir[[:space:]]*=[[:space:]]*[\"']\([^\"']*\).*/\1/p" $config)
  case $state in '') state=/var/lib/cordon ;; /*) ;; *) state=/etc/cordon/$state ;; esac
}

included_program() {
  case $kind in
  deb) dpkg-deb --fsys-tarfile "$files/deb" | tar -xO ./usr/bin/cordon-agent ;;
  rpm) rpm2archive - <"$files/rpm" | tar -xzO ./usr/bin/cordon-agent ;;
  program) cat "$files/program" ;;
  esac
}

release_of() { "$1" --version | sed 's/^cordon-agent //; s/+.*//'; }

# An agent writes this file when a coordinator has accepted its session. The file is only a hint, so it may be deleted.
# Its copy must go too, or the agent would restore the file without connecting.
restart_and_connect() {
  # Not `systemctl stop`, which is a signal that Cordon traces.
  rm -f "$state/copy-of-last-coordinator" "$state/last-coordinator" && systemctl restart cordon-agent || return 1
  pid=$(systemctl show -p MainPID cordon-agent)
  waited=0
  until [ -s "$state/last-coordinator" ]; do
    [ $((waited += 1)) -le $connect_seconds ] || return 1
    sleep 1
  done
  # An agent can also crash on the first messages of its session.
  sleep 3
  systemctl is-active --quiet cordon-agent && [ "$(systemctl show -p MainPID cordon-agent)" = "$pid" ]
}

put_previous_back() {
  cmp -s "$agent.previous" "$agent" || mv "$agent.previous" "$agent"
  rm -f "$agent.previous"
  if [ "$kind" = program ] && [ -f $unit.previous ]; then mv $unit.previous $unit && systemctl daemon-reload; fi
}

# The host no longer has the old package. So the new program is tried alone, and its package follows once it has connected.
try_new_agent() {
  mv "$agent.new" "$agent" || return 1
  ! has restorecon || restorecon "$agent"
  case $kind in
  program) write_unit && restart_and_connect ;;
  deb) restart_and_connect && dpkg -i --force-confold "$files/deb" && restart_and_connect ;;
  rpm) restart_and_connect && rpm -U --replacepkgs "$files/rpm" && restart_and_connect ;;
  esac
}

# Puts the included program beside the installed one, because /tmp may forbid programs. False: it is no upgrade.
stage_new_agent() {
  included_program >"$files/agent" || fail "cannot read the agent in the included $kind, so nothing was upgraded"
  ! cmp -s "$files/agent" "$agent" || return 1
  staged=$agent.new
  install -m 755 "$files/agent" "$staged" || fail "cannot write $staged, so nothing was upgraded"
  old=$(release_of "$agent") new=$(release_of "$staged")
  [ -n "$new" ] || fail "the included agent does not run on this host, so $old stays"
  if [ "$(printf '%s\n' "$old" "$new" | sort -V | tail -n 1)" != "$new" ]; then
    say "the installed agent $old is newer than the included $new, and stays"
    return 1
  elif [ "$old" = "$new" ] && [ "$mode" != --reinstall ]; then
    say "the installed agent is another build of $old, and stays: the argument --reinstall replaces it"
    return 1
  fi
  "$staged" check-config --config $config >/dev/null || fail "the agent $new refuses $config, so $old stays"
  [ -d "$state" ] || fail "cannot find the state folder $state, so $old stays"
}

upgrade_agent() {
  [ -f "$files/deb" ] || [ -f "$files/rpm" ] || [ -f "$files/program" ] || return 0
  has_systemd || { say "the installed agent stays: an upgrade needs systemd"; return 0; }
  find_agent
  [ -f "$files/$kind" ] || { say "the installed agent stays: this script has none of its kind ($kind)"; return 0; }
  stage_new_agent || return 0
  say "upgrading from $old to $new, which has $connect_seconds seconds to connect"
  # A lost SSH session must not leave an untried agent behind. So signals are ignored, and messages wait in a file.
  trap '' HUP INT PIPE TERM
  rm -f $unit.previous
  ln "$agent" "$agent.previous"
  if try_new_agent >"$files/log" 2>&1; then
    rm "$agent.previous"
    trap - HUP INT PIPE TERM
    [ ! -f $unit.previous ] || say "the earlier unit is kept as $unit.previous"
    say "upgraded from $old to $new, which has connected"
    return 0
  fi
  put_previous_back
  outcome="has connected"
  restart_and_connect >>"$files/log" 2>&1 || outcome="has NOT connected either: check the way to the coordinators"
  cat "$files/log" >&2
  fail "the upgrade to $new failed: see \`journalctl -u cordon-agent\`. The agent $old is back, and $outcome"
}

# After a power failure in the middle of an upgrade. The lock keeps a running upgrade from looking like that.
undo_interrupted_upgrade() {
  has_systemd || return 0
  (umask 077 && : >>/run/cordon-install.lock)
  exec 9>/run/cordon-install.lock
  flock -n 9 || fail "another installer is running on this host"
  find_agent
  [ -f "$agent.previous" ] || return 0
  say "an earlier upgrade was interrupted, so the agent from before it is put back"
  put_previous_back
  systemctl try-restart cordon-agent
}

# As with the packages, the keys, the record and the quarantined files stay: they cannot be made again.
remove_agent() {
  has cordon-agent || { say "cordon-agent is not installed"; return 0; }
  find_agent
  [ $kind != other ] || fail "neither a package nor this script has installed $agent: remove it as it was installed"
  has_systemd || fail "this host has no systemd: stop the agent through its init, and remove it by hand"
  if [ -d "$state" ]; then
    cordon-agent active >"$files/active" || fail "cannot tell which measures are in force, so the agent stays"
    if grep -E '"kind":"(isolation|container|process|block)"|"left_s":[0-9]' "$files/active" >&2; then
      fail "only the agent can end these measures, so it stays: end them with \`cordon lift\`, or here with \`cordon-agent lift\`"
    fi
    [ ! -s "$files/active" ] || { say "these measures stay in force:" && cat "$files/active" >&2; }
    # This file tells the agent that its stop is no attack.
    : >"$state/removal"
  fi
  rm -f $image_unit
  case $kind in
  deb) dpkg -r cordon-agent ;;
  rpm) rpm -e cordon-agent ;;
  program)
    systemctl disable --quiet --now cordon-agent
    rm -f $unit $unit.previous "$agent"
    systemctl daemon-reload
    if [ -e /etc/audit/rules.d/zz-cordon.rules ]; then
      rm /etc/audit/rules.d/zz-cordon.rules
      [ ! -e /etc/audit/audit.rules ] || sed -i '/ -k cordon-trace$/d' /etc/audit/audit.rules
      auditctl -D -k cordon-trace >/dev/null || say "its audit rules stay in force until the next boot"
    fi
    ;;
  esac
  # A later installation must not raise the commands above as signals.
  rm -f "$state/removal" "$state/signals.json" "$state/first-boot.json"
  say "the agent is removed, and $state is kept. Take the host out of the cluster with \`cordon host revoke\`"
}

has_signatures() { grep -q '^[[:space:]]*\[[[:space:]]*signatures[[:space:]]*\]' $config; }

# A purge deletes agent.toml and keeps the identity. An older agent has no copy to put back.
recover_config() {
  cordon-agent recover-config --help >/dev/null 2>&1 || return 0
  has_signatures || cordon-agent recover-config --config $config >/dev/null
}

# Comes before the enrolment, so that the host is never in the cluster without its policy. An own [signatures] stays.
demand_signatures() {
  [ -f "$files/signatures" ] || return 0
  install -m 644 "$files/operators" /etc/cordon/operators.pem
  ! has_signatures || return 0
  { sed 's/^#ttl_max = /ttl_max = /' $config && cat "$files/signatures"; } | replace_config signatures
}

has_recorder() { grep -Eq '^[[:space:]]*\[?[[:space:]]*recorder[[:space:]]*[].=]' $config; }

# Only a host that nobody has configured begins to record: a package's file has no key but `state_dir`.
# An older agent refuses the table, and is enrolled all the same.
turn_recorder_on() {
  [ -f "$files/recorder" ] && [ ! -f "$files/recorder-everywhere" ] || return 0
  ! has_recorder || return 0
  if grep -Evq '^[[:space:]]*(#|\[|state_dir[[:space:]]*=|$)' $config; then
    say "$config has settings of its own, so this host does NOT record: add [recorder] with \`enabled = true\`"
  elif (cat $config "$files/recorder" | replace_config recorder); then
    say "this host records its programs, connections and files, in at most 256 MiB: see [recorder] in $config"
  else
    say "this host does NOT record"
  fi
}

record_everywhere() {
  [ -f "$files/recorder-everywhere" ] || return 0
  if has_recorder; then
    say "$config has [recorder] already, and keeps it: the host records if that has \`enabled = true\`"
    return 0
  fi
  cat $config "$files/recorder-everywhere" | replace_config recorder
  say "the recorder is turned on: see [recorder] in $config"
  start=restart
}

# Makes this URL the agent's proxy, or with an empty one removes that of an earlier installer. A host's own proxy stays.
use_proxy() {
  pattern='^[[:space:]]*proxy[[:space:]]*='
  if grep "$pattern" $config | grep -qv "$mark\$"; then
    [ -z "$1" ] || say "$config names its proxy already, and keeps it"
    return 0
  fi
  case $1 in *[\"\\]* | *[![:graph:]]*) fail "the proxy's URL has a blank, a quote or a backslash: write it with %20, %22 or %5C" ;; esac
  line=${1:+proxy = \"$1\"$mark}
  [ "$(grep "$pattern" $config)" != "$line" ] || return 0
  case $1 in *@*) chmod 600 $config ;; esac
  { [ -z "$line" ] || printf '%s\n' "$line"; grep -v "$pattern" $config; } | replace_config proxy
  start=restart
}

# A host's own lists stay, also empty ones.
allow_logs() {
  [ -f "$files/logs" ] || return 0
  if grep -Eq '^[[:space:]]*(sources\.)?(files|journal)[[:space:]]*=' $config; then
    say "$config lists its logs already, and keeps them"
    return 0
  fi
  header='^[[:space:]]*\[[[:space:]]*sources[[:space:]]*\]'
  { cat $config && echo && { grep -q "$header" $config || echo '[sources]'; }; } |
    sed "/$header/r $files/logs" | replace_config sources
  start=restart
}

# A host's own repositories stay. The mark lets a later script correct the lines of an earlier one.
name_backup() {
  [ -f "$files/backup" ] || return 0
  [ "$mode" != --image ] || ! grep -qsF '{host}' "$files/backup" "$files/repository" ||
    fail "an image cannot name a repository with {host}: write the installer without it"
  if grep -v "$mark\$" $config | grep -Eq '^[[:space:]]*\[?[[:space:]]*backup[].]'; then
    say "$config names its backup repository already, and keeps it"
    return 0
  fi
  if [ -f "$files/repository" ]; then
    sed -i "s/{host}/$(uname -n)/g" "$files/repository"
    install -m 600 "$files/repository" /etc/cordon/main.repository
  fi
  { sed "/^proxy = /!{/$mark\$/d;}" $config; sed "s/{host}/$(uname -n)/g; s/\$/$mark/" "$files/backup"; } | replace_config backup.main
  start=restart
}

# Prints why further audit rules would be useless or harmful on this host.
audit_obstacle() {
  if ! has auditctl; then
    echo "auditd is not installed. Install it"
  elif ! auditctl -s >"$files/audit-state" 2>/dev/null || grep -Eqx '(pid|enabled) 0' "$files/audit-state"; then
    echo "auditd does not record. Start it"
  elif grep -qx 'enabled 2' "$files/audit-state"; then
    echo "the rules are immutable. Boot once without the rule \`-e 2\`"
  elif auditctl -l | grep -Eqx -- '-a (never,task|task,never) *'; then
    echo "the rule \`-a never,task\` turns the auditing of system calls off. Delete it from /etc/audit/rules.d, reboot"
  elif grep -qx 'failure 2' "$files/audit-state" ||
    grep -Eiqs '^ *(max_log_file_action *= *(keep_logs|ignore|syslog|suspend)|[a-z_]*(left|full)_action *= *(halt|single))' /etc/audit/auditd.conf; then
    echo "more records could fill the disk or halt this host. Let auditd rotate its logs without halting"
  elif ! grep -qs 'generated from /etc/audit/rules.d' /etc/audit/audit.rules; then
    echo "/etc/audit/audit.rules is not made by augenrules, which would overwrite it. Move its rules to /etc/audit/rules.d, run augenrules"
  fi
}

# The first rule that matches counts, so these come last, and the host's own keys and exceptions stay in force.
add_audit_rules() {
  [ -f "$files/audit" ] || return 0
  obstacle=$(audit_obstacle)
  if [ -n "$obstacle" ]; then
    say "NO audit rules were added: $obstacle, and run this script again"
    return 0
  fi
  # Loading all of rules.d would drop the rules that other programs have added.
  auditctl -D -k cordon-trace >/dev/null || say "cannot delete the audit rules of an earlier installation"
  agent=$(readlink -f "$(command -v cordon-agent)")
  # Only rules that the kernel takes are kept: at boot, a refused rule would stop the loading.
  sed "/^#/d; s|/usr/bin/cordon-agent|$agent|" "$files/audit" | while read -r rule; do
    if echo "$rule" | xargs auditctl >&2; then echo "$rule"; else say "this host does not support the audit rule $rule"; fi
  done >"$files/audit-loaded"
  install -D -m 640 "$files/audit-loaded" /etc/audit/rules.d/zz-cordon.rules
  say "$(wc -l <"$files/audit-loaded") audit rules are in force, and in /etc/audit/rules.d/zz-cordon.rules"
}

# Takes the text from standard input. The argument is the table or key that it adds.
replace_config() {
  cp -p $config $config.new
  cat >$config.new
  if ! cordon-agent check-config --config $config.new >/dev/null; then
    rm $config.new
    fail "cannot add \`$1\` to $config: correct what is named above, or upgrade the agent if it does not know that setting"
  fi
  sync $config.new
  mv $config.new $config
}

# Tries each coordinator until one answers. Exit code 6 is a refusal, and 7 no answer.
enrol() {
  for endpoint in "$@"; do
    status=0
    CORDON_ENROLL_TOKEN=$token cordon-agent enroll --ca-sha256 "$pin" --endpoint "$endpoint" \
      ${asked_name:+--hostname "$asked_name"} >/dev/null || status=$?
    [ $status != 6 ] || fail "write a new script with \`cordon host installer\`"
    [ $status = 7 ] || return $status
  done
  # HTTPS_PROXY is mostly meant for the internet, so it is the second choice.
  if [ -z "$usual_proxy" ] || [ -n "$asked_proxy" ]; then fail "no coordinator answered: this host must reach one of $*"; fi
  say "no coordinator answers directly, so the agent will use the proxy of HTTPS_PROXY"
  asked_proxy=$usual_proxy
  use_proxy "$asked_proxy"
  enrol "$@"
}

# Stores the token, and lets the next boot start the agent.
prepare_image() {
  for endpoint; do set -- "$@" --endpoint "$endpoint" && shift; done
  CORDON_ENROLL_TOKEN=$token cordon-agent enroll --image --ca-sha256 "$pin" "$@" >/dev/null
  if has systemctl; then
    mkdir -p ${image_unit%/*}
    printf '%s\n' '[Unit]' '# The host enrols under the name that cloud-init gives it.' \
      'After=cloud-init.service cloud-init-network.service' >$image_unit
    systemctl enable --quiet cordon-agent
  else
    say "this image has no systemd. Let its init start \`cordon-agent run\`, and start it again whenever it ends"
  fi
  say "the image is prepared. Each machine that starts from it enrols at its first boot, while the token lasts. Keep the image as secret as the token"
}

# The argument begins the last message. An agent that needs no restart is left alone, because it may be in a task.
start_agent() {
  systemctl enable --quiet cordon-agent
  find_agent
  # An agent that the cluster has turned away deletes this file.
  if [ "$start" = start ] && systemctl is-active --quiet cordon-agent && [ -s "$state/last-coordinator" ]; then
    say "$1. The agent is running: \`cordon host list\` shows whether it is online"
    return 0
  fi
  say "starting the agent, which has $connect_seconds seconds to connect"
  # While this file exists, the agent puts its first search off. It would report the line that runs this script.
  installation=$state/installation
  : >"$installation"
  if restart_and_connect; then
    say "$1. The agent has connected"
    return 0
  fi
  journalctl --no-pager -o cat -n 5 -u cordon-agent >&2 || say "cannot read the agent's log"
  fail "$1, but the agent has NOT connected. The end of its log is above. It keeps trying, so check the way to the coordinators.
A revoked name stays revoked. In that case stop the agent, move $state away, and run this script with --name NEW_NAME"
}

main() {
  token=${1:-$given_token} pin=$2
  shift 2
  if has cordon-agent; then undo_interrupted_upgrade; fi
  if [ "$mode" = --remove ]; then
    remove_agent
    complete=true
    return
  fi
  [ -n "$token" ] || fail "this script has no token: run the whole line that \`cordon host installer\` has printed"
  [ -n "$asked_proxy" ] || [ ! -f "$files/proxy" ] || asked_proxy=$(cat "$files/proxy")
  fetch_agent "$@"
  was_installed=true
  if ! is_installed; then
    was_installed=false
    install_agent
    find_agent
  fi
  if [ "$kind" = program ] && [ ! -s $unit ] && { has_systemd || { [ "$mode" = --image ] && has systemctl; }; }; then
    write_unit
  fi
  [ -s $config ] || put 644 "$files/config" $config
  before=$(sha256sum <$config)
  recover_config
  if checked=$(cordon-agent check 2>/dev/null); then
    case $checked in
    *"$pin"*) result="already enrolled, with its old labels," start=start ;;
    *) fail "this host is enrolled in another cluster: to move it, stop the agent and delete its state folder" ;;
    esac
    [ "$mode" != --image ] || fail "this host is enrolled, so an image of it would have its key: stop the agent and delete $state first"
    case $checked in
    *"/agent/$asked_name\""*) ;;
    *) [ -z "$asked_name" ] || fail "this host is enrolled already. To enrol it anew, stop the agent and move its state folder away" ;;
    esac
    # A host that demands signatures keeps its own root for them.
    case $checked in *'"signatures":'[1-9]*) ;; *) demand_signatures ;; esac
    if [ "$before" != "$(sha256sum <$config)" ]; then
      say "$config demanded no signatures, and now it does"
      start=restart
    fi
  else
    turn_recorder_on
    demand_signatures
    # A host whose identity is damaged keeps its way to the cluster.
    [ -e "$state/identity/chain.pem" ] || use_proxy "$asked_proxy"
    [ "$mode" = --image ] || enrol "$@"
    # An agent that still runs has an older identity.
    result=enrolled start=restart
  fi
  if $was_installed && [ "$mode" != --image ]; then
    upgrade_agent
  elif $was_installed && [ -f "$files/$kind" ]; then
    install_agent
  fi
  [ -z "$asked_proxy" ] || use_proxy "$asked_proxy"
  record_everywhere
  allow_logs
  name_backup
  add_audit_rules
  if [ "$mode" = --image ]; then
    prepare_image "$@"
    complete=true
    return
  fi
  # This warns of what the agent cannot do here, such as isolating without nftables.
  name=$(cordon-agent check | sed 's|.*"agent":"[^"]*/\([^"]*\)".*|\1|')
  [ -n "$name" ] || exit 1
  if has_systemd; then
    start_agent "$result as $name"
  else
    say "$result as $name, but NOT running: this host has no systemd. Let its init start \`cordon-agent run\`"
  fi
  complete=true
}
