# Ann, at home on an address that is new for her, uses her usual key to move the stock report in the deploy account's crontab to an earlier hour.
before() {
  on 'install -o deploy /dev/stdin /srv/shop/stock-report
    echo "30 8 * * * /srv/shop/stock-report" | crontab -u deploy -' <<'E'
#!/bin/sh
printf 'Stock on %s: 412 items\n' "$(date +%F)" >/srv/shop/stock.txt
E
  habit cron deploy /srv/shop/stock-report
}
chore() {
  AT=$HOME_LINE sits ann <<'E'
date; sudo crontab -l -u deploy
grep stock-report /var/log/syslog | tail -n 2
sudo crontab -l -u deploy | sed 's/^30 8/0 6/' | sudo crontab -u deploy -
sudo -u deploy /srv/shop/stock-report; cat /srv/shop/stock.txt
E
  has /var/spool/cron/crontabs/deploy '^0 6 '
  said '412 items'
}
