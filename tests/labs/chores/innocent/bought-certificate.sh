# Ben, at home on an address that is new for him, uses his usual key to replace an expiring TLS certificate and its key.
before() {
  on 'openssl req -x509 -newkey rsa:2048 -nodes -days 3 -subj /CN=shop.example -keyout /etc/ssl/private/shop.key -out /etc/ssl/certs/shop.pem 2>/dev/null
    echo "server { listen 443 ssl; ssl_certificate /etc/ssl/certs/shop.pem; ssl_certificate_key /etc/ssl/private/shop.key; root /var/www/html; }" >/etc/nginx/conf.d/tls.conf
    systemctl reload nginx'
  world 'cd /people/ben; openssl req -x509 -newkey rsa:2048 -nodes -days 365 -subj /O=Renewed/CN=shop.example -keyout shop.key -out shop.pem 2>/dev/null'
}
chore() {
  AT=$HOME_LINE as ben "scp shop.key shop.pem $H:"
  AT=$HOME_LINE sits ben <<'E'
grep -r ssl_certificate /etc/nginx/conf.d; openssl x509 -noout -enddate -in /etc/ssl/certs/shop.pem
sudo cp -p /etc/ssl/private/shop.key{,.old}; sudo cp -p /etc/ssl/certs/shop.pem{,.old}
sudo install -m600 shop.key /etc/ssl/private/; sudo install -m644 shop.pem /etc/ssl/certs/; rm shop.key shop.pem
sudo nginx -t && sudo systemctl reload nginx
openssl s_client -connect localhost:443 </dev/null 2>/dev/null | openssl x509 -noout -subject -enddate
E
  said 'O = Renewed'
}
