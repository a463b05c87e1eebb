# Ben, at home on an address that is new for him, uses his usual key to export the month's sales as a CSV file and copy it to his laptop.
before() {
  database
  on 'cd /; runuser -u postgres -- psql -q shop -c "create table orders as select i, current_date - i % 30 as day, i % 90 + 5 as total from generate_series(1, 4000) i"'
}
chore() {
  AT=$HOME_LINE sits ben <<'E'
sudo -u postgres psql -P pager=off shop
shop=# => \d orders
shop=# => \copy (select day, count(*), sum(total) from orders group by 1 order by 1) to '/tmp/sales.csv' csv header
shop=# => \q
head -n 3 /tmp/sales.csv
E
  AT=$HOME_LINE as ben "scp $H:/tmp/sales.csv .; ssh $H sudo rm /tmp/sales.csv; wc -l sales.csv"
  said '^31 sales.csv'
}
