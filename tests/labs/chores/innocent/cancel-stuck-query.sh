# Ben, in a hotel on an address that is new for him, uses his usual key to end a report's query that holds a lock in PostgreSQL.
before() {
  database
  on 'systemd-run -q -u monthly-report --uid postgres -E PGAPPNAME=report psql shop -c "lock customers; select pg_sleep(3000)"'
}
chore() {
  AT=$HOTEL sits ben <<'E'
top -bn1 | head -n 12; ps -fu postgres
sudo -iu postgres psql -P pager=off shop
shop=# => select pid, application_name, state, now() - query_start as age from pg_stat_activity where datname = 'shop';
shop=# => select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'report';
shop=# => select count(*) from customers;
shop=# => \q
sudo tail -n 4 /var/log/postgresql/postgresql-15-main.log
E
  said '^ *50000'
}
