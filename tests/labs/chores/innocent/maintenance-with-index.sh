# Ann puts up the maintenance page, saves the customers' table, adds a column and an index, and opens the shop again.
before() {
  database
  on 'sed -i "/^\tlocation \/ {/a if (-f /srv/shop/maintenance) { return 503; }" /etc/nginx/sites-available/default; systemctl reload nginx'
}
chore() {
  sits ann <<'E'
sudo -u deploy touch /srv/shop/maintenance; curl -sI localhost | head -n 1
cd /; sudo -u postgres pg_dump -t customers shop | gzip >~/customers-before.sql.gz
sudo -u postgres psql shop -c 'alter table customers add newsletter boolean default false' -c 'create index on customers (made_up)'
sudo -u postgres vacuumdb --analyze shop
sudo rm /srv/shop/maintenance; curl -sI localhost | head -n 1
E
  said '^CREATE INDEX'
  said '503 Service'
  said '200 OK'
}
