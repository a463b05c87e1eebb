# A request through the load balancer makes a plugin on app-1 write a page, by which a second address reads the settings and changes the checkout's script.
# After reports of card skimmers in shops. The log of app-1 has the load balancer's address for every visitor. The page is inert.
FROM=203.0.113.130 SECOND=203.0.113.131 SITE=/var/www/html/store
server $FROM
server $SECOND
service app-1 php-fpm www-data 127.0.0.1 9000
on app-1 "mkdir -p $SITE/{js,media}; echo 'function pay() {}' >$SITE/js/checkout.js; echo \"<?php define('DB_PASSWORD', 'made-up');\" >$SITE/wp-config.php
  for p in index admin-ajax; do echo '<?php' >$SITE/\$p.php; done; chown -R www-data: $SITE; cat $SITE/*.php >/dev/null
  echo 'server { listen 80; root /var/www/html; location ~ \.php\$ { try_files \$uri =404; proxy_pass http://127.0.0.1:9000; } }' >/etc/nginx/sites-available/default
  systemctl reload nginx"
forward web-1 /store/ "${IP[app-1]}"
shopper() {
  customer web-1 /store/index.php
  customer web-1 /store/admin-ajax.php
  outside curl -so /dev/null -A Mozilla/5.0 --interface 203.0.113.22 "http://${IP[web-1]}/store/js/checkout.js"
}
for p in index admin-ajax; do
  habit post web-1 /store/$p.php
  habit post app-1 /store/$p.php "${IP[web-1]}"
done
settle shopper

entry app-1 $FROM
reached app-1
exposed $SITE/wp-config.php

step app-1 - yes 'admin-ajax' "$FROM posts to a plugin's page, through web-1"
session app-1 "$FROM|$SECOND|cache\.php"
session web-1 "$FROM|$SECOND"
post $FROM web-1 '/store/admin-ajax.php?action=import' "run echo '<?php /* an inert stand-in for a web shell */ ?>' >$SITE/media/cache.php"
also app-1 www-data yes 'cache\.php' "which writes media/cache.php"
sleep 2
shopper
step app-1 - yes 'cache\.php' "$SECOND calls that page"
post $SECOND web-1 /store/media/cache.php "run id; ls -la $SITE" >/dev/null
also app-1 www-data no 'ls -la' "which runs id and ls"
sleep 2
shopper
step app-1 www-data no 'wp-config' "reads the database's password"
post $SECOND web-1 /store/media/cache.php "run cat $SITE/wp-config.php" >/dev/null
close
sleep 2
shopper
step app-1 www-data yes 'checkout\.js' "adds a line to checkout.js"
post $SECOND web-1 /store/media/cache.php "run echo '// inert stand-in for a script of $SECOND' >>$SITE/js/checkout.js"
close
sleep "$PAUSE"
shopper
sleep "$PAUSE"
alert app-1 "Integrity checksum changed"

their_addresses $FROM $SECOND
way app-1 file $SITE/media/cache.php
way app-1 line $SITE/js/checkout.js "a script of $SECOND"
way app-1 manual "the flaw in the plugin"
way app-1 manual "the database's password in $SITE/wp-config.php"
keeps "the store behind web-1" serves web-1 /store/index.php
keeps "the checkout's script" has_line app-1 $SITE/js/checkout.js 'function pay'
keeps "the store's settings" has_file app-1 $SITE/wp-config.php
keeps "the plugin's page" has_file app-1 $SITE/admin-ajax.php
