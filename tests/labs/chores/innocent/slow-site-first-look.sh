# Ben, in a hotel on an address that is new for him, uses his usual key to install htop and look why the site felt slow, and he finds nothing.
chore() {
  AT=$HOTEL sits ben <<'E'
uptime; free -h; htop --version
sudo apt-get -q update && sudo DEBIAN_FRONTEND=noninteractive apt-get -qy install htop
htop --version; vmstat 1 3; ps aux --sort=-%mem | head -n 8
ss -s; df -h /; df -i /
curl -so /dev/null -w '%{time_total}\n' localhost; ping -c 2 api.vendor.example
journalctl -p warning --since -1h --no-pager | tail
E
  said '^htop 3'
}
