# Ben, at home on an address that is new for him, uses his usual key to pull a hotfix into the shop's checkout and reload PHP.
before() {
  world "mkdir -p /tmp/shop /srv/live/$VENDOR; cd /tmp/shop; git init -q
    echo '<?php echo \"VAT 16\";' >index.php; git add .; git commit -qm 'Show the VAT'
    git clone -q --bare . /srv/live/$VENDOR/shop.git; git -C /srv/live/$VENDOR/shop.git update-server-info"
  on 'runuser -l deploy -c "git clone -q https://git.vendor.example/shop.git /srv/shop"'
  php_site /srv/shop
}
chore() {
  world "cd /tmp/shop; sed -i s/16/19/ index.php; git commit -qam 'Correct the VAT'
    git push -q /srv/live/$VENDOR/shop.git main; git -C /srv/live/$VENDOR/shop.git update-server-info"
  AT=$HOME_LINE sits ben <<'E'
cd /srv/shop; sudo -u deploy git status -sb
sudo -u deploy git --no-pager pull --ff-only
sudo -u deploy git --no-pager log --oneline -3; php -l index.php
sudo systemctl reload php8.2-fpm
E
  visit /
  said 'VAT 19'
}
