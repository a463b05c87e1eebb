# Ben replaces the cron job that builds the sitemap by a systemd timer, and runs it once.
before() {
  on 'install /dev/stdin /usr/local/bin/sitemap; chown deploy /var/www/html
    echo "15 3 * * * deploy /usr/local/bin/sitemap" >/etc/cron.d/sitemap' <<'E'
#!/bin/sh
find /var/www/html -name '*.html' -printf 'https://shop.example/%P\n' | sort >/var/www/html/sitemap.txt
E
  habit cron deploy /usr/local/bin/sitemap
}
chore() {
  sits ben <<'E'
cat /etc/cron.d/sitemap
printf '[Service]\nType=oneshot\nUser=deploy\nExecStart=/usr/local/bin/sitemap\n' | sudo tee /etc/systemd/system/sitemap.service
printf '[Timer]\nOnCalendar=03:15\nPersistent=true\n[Install]\nWantedBy=timers.target\n' | sudo tee /etc/systemd/system/sitemap.timer
sudo systemctl daemon-reload; sudo systemctl enable --now sitemap.timer; sudo rm /etc/cron.d/sitemap
sudo systemctl start sitemap; systemctl list-timers --no-pager
E
  has /var/www/html/sitemap.txt shop.example
}
