# Certbot's nightly run renews the shop's certificate through the web root, and its hook reloads nginx.
before() {
  world 'cat >/tmp/pebble.json
    systemd-run -q -E PEBBLE_VA_ALWAYS_VALID=1 -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 pebble -config /tmp/pebble.json' <<'E'
{"pebble": {"listenAddress": "0.0.0.0:14000", "certificate": "/srv/www/tls/web.crt", "privateKey": "/srv/www/tls/web.key", "httpPort": 80, "tlsPort": 443}}
E
  soon on 'curl -fs https://api.vendor.example:14000/dir'
  on 'certbot certonly -qn --agree-tos -m ann@shop.example --server https://api.vendor.example:14000/dir --webroot -w /var/www/html -d shop.example
    sed -i "1i renew_before_expiry = 10 years" /etc/letsencrypt/renewal/shop.example.conf
    printf "#!/bin/sh\nsystemctl reload nginx\n" | install /dev/stdin /etc/letsencrypt/renewal-hooks/deploy/nginx'
  nightly renew-certificates root <<'E'
PATH=$PATH:/usr/sbin certbot -q renew --no-random-sleep-on-renew
E
}
chore() {
  night renew-certificates
  has /etc/letsencrypt/archive/shop.example/cert2.pem CERTIFICATE
}
