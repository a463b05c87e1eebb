# The monitoring server logs in with its own key as all month, and runs Nagios plugins through check_by_ssh.
before() {
  on 'useradd -m -s /bin/sh monitor'
  admit monitor
  habit login monitor "${FROM[monitor]}" monitor
}
chore() {
  local check plugins=/usr/lib/nagios/plugins
  for check in 'check_disk -w 5% -c 2% -p /' 'check_load -w 30,30,30 -c 50,50,50' 'check_procs -c 1: -C nginx' \
    'check_file_age -w 86400 -c 172800 /var/log/syslog' 'check_http -H localhost'; do
    as monitor "$plugins/check_by_ssh -t 30 -H $H -C '$plugins/$check' || true"
    sleep 3
  done
  said 'PROCS OK'
  said 'HTTP OK'
}
