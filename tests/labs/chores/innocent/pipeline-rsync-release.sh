# The pipeline sends a release with rsync as on every day, switches the link, reloads PHP, checks the site, and removes the oldest release.
before() {
  on 'cd /srv/shop; mkdir -p releases/{101,102,103}; for r in releases/*; do echo "<?php echo 1;" >$r/index.php; done
    ln -s releases/103 current; chown -hR deploy: .'
  php_site /srv/shop/current
  habit login deploy "${FROM[deploy]}" deploy '/usr/bin/systemctl reload php8.2-fpm'
  world 'mkdir -p /people/deploy/build/{src,assets}; cd /people/deploy/build
    echo "<?php echo \"release 104\";" >index.php
    for i in {1..25}; do echo "<?php class Page$i {}" >src/Page$i.php; echo "p { margin: ${i}px }" >assets/$i.css; done'
}
chore() {
  as deploy "rsync -rlpz --delete build/ $H:/srv/shop/releases/104/
    ssh $H bash -es <<'E'
cd /srv/shop
php -l releases/104/index.php
ln -s releases/104 next; mv -T next current
sudo systemctl reload php8.2-fpm
sleep 2; curl -fsS localhost
ls -d releases/* | head -n -3 | xargs rm -r
E"
  said 'release 104'
}
