# A scheduled PHP script sums the week's orders from MariaDB, writes a CSV file, and mails the total to Ann.
before() {
  on 'systemctl start mariadb exim4
    mariadb -e "create database shop; use shop; create table orders as select seq % 7 as day, seq % 90 as total from seq_1_to_900;
      grant select on shop.* to report@localhost identified by \"made-up\""
    echo "password=made-up" | install -m640 -g www-data /dev/stdin /etc/shop/report.ini
    install -d -o www-data /srv/shop/reports; cat >/srv/shop/report.php' <<'E'
<?php $database = new mysqli('localhost', 'report', parse_ini_file('/etc/shop/report.ini')['password'], 'shop');
$rows = $database->query('select day, sum(total) from orders group by day')->fetch_all();
$file = fopen(__DIR__ . '/reports/' . date('Y-W') . '.csv', 'w');
foreach ($rows as $row) fputcsv($file, $row);
exit(mail('ann@localhost', 'Sales of the week', 'Total: ' . array_sum(array_column($rows, 1))) ? 0 : 1);
E
  nightly sales-mail www-data <<<'php /srv/shop/report.php'
}
chore() {
  night sales-mail
  soon has /var/mail/ann 'Sales of the week'
}
