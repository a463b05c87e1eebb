# Ben, in a hotel on an address that is new for him, uses his usual key to run his morning round of short status commands from his laptop.
chore() {
  local command
  for command in 'uptime; df -h /' 'systemctl --failed --no-pager' 'apt list --upgradable 2>/dev/null; ls /run/reboot-required 2>/dev/null || true' \
    'last -n 5' 'sudo journalctl -p err --since yesterday --no-pager | tail' 'systemctl is-active nginx ssh cron'; do
    AT=$HOTEL as ben "ssh $H '$command'"
    sleep 2
  done
  said 'load average'
  said '^active'
}
