# Ann, at home on an address that is new for her, uses her usual key to find a greedy crawler in the access log and deny it in nginx.
chore() {
  world "for i in {1..40}; do curl -so /dev/null --interface 192.0.2.77 -A PriceBot/2.1 http://$HOST/?page=\$i; done"
  AT=$HOME_LINE sits ann <<'E'
uptime
tail -n 100 /var/log/nginx/access.log | awk '{print $1}' | sort | uniq -c | sort -rn | head -n 5
grep -F 192.0.2.77 /var/log/nginx/access.log | tail -n 2
echo 'deny 192.0.2.77;' | sudo tee /etc/nginx/conf.d/crawlers.conf
printf 'User-agent: PriceBot\nDisallow: /\n' | sudo tee /var/www/html/robots.txt
sudo nginx -t && sudo nginx -s reload
E
  world "curl -sI --interface 192.0.2.77 http://$HOST/ | grep '403 Forbidden'"
}
