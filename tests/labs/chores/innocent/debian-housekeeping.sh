# Debian's own timers run: they back up dpkg's database, clean temporary files and PHP's old sessions, and tidy Exim's spool.
before() {
  php_site /var/www/html
  on 'for i in {1..20}; do install -m600 -o www-data /dev/null /var/lib/php/sessions/sess_old$i; done
    sed -i "s/^session.gc_maxlifetime.*/session.gc_maxlifetime = 60/" /etc/php/8.2/*/php.ini
    touch -d "2 days ago" /var/lib/php/sessions/sess_old*'
}
chore() {
  local unit
  for unit in dpkg-db-backup systemd-tmpfiles-clean phpsessionclean exim4-base; do
    on "systemctl start $unit.service"
    sleep 3
  done
  has /var/backups/dpkg.status.0 '^Package: nginx'
}
