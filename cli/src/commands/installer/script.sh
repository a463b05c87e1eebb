#!/bin/sh
# Enrols this host in a Cordon cluster. Made by `cordon agent installer`.
# Run it as root. It is safe to run again. Its last line has a secret token.
carriage_return=
[ -z "$carriage_return" ] || { echo "cordon-install: this file has Windows line ends: copy it as binary" >&2; exit 1; } #
set -eu
umask 022
PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin

say() { echo "cordon-install: $*" >&2; }
fail() { say "$*"; exit 1; }
has() { command -v "$1" >/dev/null; }
has_systemd() { [ -d /run/systemd/system ]; }

[ "$(id -u)" = 0 ] || fail "run this as root"
files=$(mktemp -d)
complete=false
finish() {
  status=$?
  rm -rf "$files"
  [ $status != 0 ] || $complete || fail "this file was cut short: copy it again"
}
trap finish EXIT

unpack() {
  base64 -d >"$files/$1" && echo "$2  $files/$1" | sha256sum -c >/dev/null 2>&1 ||
    fail "cannot unpack the included $1: copy this file again, and check the free space in $files"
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
    rpm -U "$files/rpm"
  elif [ -f "$files/program" ]; then
    install -D -m 755 "$files/program" /usr/local/bin/cordon-agent
    if ! /usr/local/bin/cordon-agent --version >/dev/null; then
      rm /usr/local/bin/cordon-agent
      fail "the included agent does not run on this host: write the installer with --include and a package for it"
    fi
    if has_systemd; then
      sed 's|/usr/bin/cordon-agent|/usr/local/bin/cordon-agent|' "$files/unit" >/etc/systemd/system/cordon-agent.service
      systemctl daemon-reload
    fi
  else
    fail "cordon-agent is not installed, and this script has none for this host: install it, or write the installer with --include"
  fi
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

# Only a host that nobody has configured begins to record: a package's file has no key but `state_dir`.
# An older agent refuses the table, and is enrolled all the same.
turn_recorder_on() {
  [ -f "$files/recorder" ] || return 0
  ! grep -Eq '^[[:space:]]*\[?[[:space:]]*recorder[[:space:]]*[].=]' $config || return 0
  if grep -Evq '^[[:space:]]*(#|\[|state_dir[[:space:]]*=|$)' $config; then
    say "$config has settings of its own, so this host does NOT record: add [recorder] with \`enabled = true\`"
  elif (cat $config "$files/recorder" | replace_config recorder); then
    say "this host records its programs, connections and files, in at most 256 MiB: see [recorder] in $config"
  else
    say "this host does NOT record"
  fi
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
  mark=' # from the installer'
  if grep -v "$mark\$" $config | grep -Eq '^[[:space:]]*\[?[[:space:]]*backup[].]'; then
    say "$config names its backup repository already, and keeps it"
    return 0
  fi
  if [ -f "$files/repository" ]; then
    sed -i "s/{host}/$(uname -n)/g" "$files/repository"
    install -m 600 "$files/repository" /etc/cordon/main.repository
  fi
  { grep -v "$mark\$" $config || true; sed "s/{host}/$(uname -n)/g; s/\$/$mark/" "$files/backup"; } | replace_config backup.main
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

# Takes the text from standard input. The argument is the table that it adds.
replace_config() {
  cp -p $config $config.new
  cat >$config.new
  if ! cordon-agent check-config --config $config.new >/dev/null; then
    rm $config.new
    fail "cannot add [$1] to $config: mend the file, or upgrade the agent if it does not know that table"
  fi
  mv $config.new $config
}

# Tries each coordinator until one answers. Exit code 6 is a refusal, and 7 no answer.
enrol() {
  for endpoint in "$@"; do
    status=0
    CORDON_ENROLL_TOKEN=$token cordon-agent enroll --ca-sha256 "$pin" --endpoint "$endpoint" >/dev/null || status=$?
    [ $status != 6 ] || fail "write a new script with \`cordon agent installer\`"
    [ $status = 7 ] || return $status
  done
  fail "no coordinator answered: this host must reach one of $*"
}

main() {
  token=$1 pin=$2
  shift 2
  has cordon-agent || install_agent
  config=/etc/cordon/agent.toml
  [ -e $config ] || install -D -m 644 "$files/config" $config
  before=$(sha256sum <$config)
  recover_config
  if checked=$(cordon-agent check 2>/dev/null); then
    case $checked in
    *"$pin"*) result="already enrolled, with its old labels," start=start ;;
    *) fail "this host is enrolled in another cluster: to move it, stop the agent and delete its state folder" ;;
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
    enrol "$@"
    # An agent that still runs has an older identity.
    result=enrolled start=restart
  fi
  allow_logs
  name_backup
  add_audit_rules
  # This warns of what the agent cannot do here, such as isolating without nftables.
  name=$(cordon-agent check | sed 's|.*"agent":"[^"]*/\([^"]*\)".*|\1|')
  [ -n "$name" ] || exit 1
  if has_systemd; then
    systemctl enable --quiet cordon-agent
    systemctl $start cordon-agent
    say "$result as $name. The agent is started: \`cordon agent list\` shows whether it is online"
  else
    say "$result as $name, but NOT running: this host has no systemd. Let its init start \`cordon-agent run\`"
  fi
  complete=true
}
