# The team's Nagios server asks NRPE for the load, the disk, the users and the processes, and for a check of nginx that uses sudo.
before() {
  on "echo 'allowed_hosts=127.0.0.1,${FROM[monitor]}' >/etc/nagios/nrpe.d/server.cfg"
  on 'echo "nagios ALL=(root) NOPASSWD: /usr/sbin/nginx -t" | install -m440 /dev/stdin /etc/sudoers.d/nagios
    cat >/etc/nagios/nrpe.d/shop.cfg; systemctl start nagios-nrpe-server' <<'E'
command[check_root]=/usr/lib/nagios/plugins/check_disk -w 5% -c 2% -p /
command[check_cron]=/usr/lib/nagios/plugins/check_procs -c 1: -C cron
command[check_site]=/usr/lib/nagios/plugins/check_http -H localhost
command[check_nginx]=sudo /usr/sbin/nginx -t 2>&1
E
}
chore() {
  as monitor "for round in 1 2; do
    for check in load users root zombie_procs total_procs cron site nginx; do
      /usr/lib/nagios/plugins/check_nrpe -b ${FROM[monitor]} -H $HOST -c check_\$check || true
    done
    sleep 8
  done"
  said 'HTTP OK'
  said 'test is successful'
}
