# Ben, in a hotel on an address that is new for him, uses his usual key to put the previous release back after a bad deployment.
before() {
  on 'cd /srv/shop; mkdir -p releases/{41,42}
    echo "<?php echo \"shop is open\";" >releases/41/index.php; echo "<?php basket();" >releases/42/index.php
    ln -s releases/42 current; chown -hR deploy: .'
  php_site /srv/shop/current
}
chore() {
  AT=$HOTEL sits ben <<'E'
curl -sI localhost | head -n 1; sudo tail -n 3 /var/log/nginx/error.log
sudo -iu deploy
cd /srv/shop; ls -l . releases; diff -r releases/41 releases/42
ln -sfn releases/41 current
exit
sudo systemctl restart php8.2-fpm; curl -sI localhost | head -n 1
E
  visit /
  said '200 OK'
}
