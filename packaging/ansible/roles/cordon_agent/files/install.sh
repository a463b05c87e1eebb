#!/bin/sh
# Installs the given package unless the host has that version. agent.toml stays, and the package restarts the agent.
set -eu
fail() { echo "$*" >&2; exit 1; }
package=$1
[ ! -e /usr/local/bin/cordon-agent ] ||
  fail "this agent came without a package: remove /usr/local/bin/cordon-agent and /etc/systemd/system/cordon-agent.service first"
case $package in
*.deb)
  [ "$(dpkg-deb -f "$package" Package)" = cordon-agent ] || fail "cordon_agent_deb is not the package cordon-agent"
  [ "$(dpkg-query -Wf '${db:Status-Status} ${Version}' cordon-agent 2>/dev/null)" != "installed $(dpkg-deb -f "$package" Version)" ] || exit 0
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq -o DPkg::Lock::Timeout=120 -o Dpkg::Options::=--force-confold "$package"
  ;;
*)
  [ "$(rpm -qp --qf '%{NAME}' "$package")" = cordon-agent ] || fail "cordon_agent_rpm is not the package cordon-agent"
  [ "$(rpm -q cordon-agent)" != "$(rpm -qp "$package")" ] || exit 0
  rpm -U "$package"
  ;;
esac
echo "the package has changed"
