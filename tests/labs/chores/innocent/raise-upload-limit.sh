# Ann, at home on an address that is new for her, uses her usual key to raise the upload limits of PHP and nginx after a customer's complaint.
before() { php_site /var/www/html; }
chore() {
  AT=$HOME_LINE sits ann <<'E'
grep -E '^(upload_max|post_max)' /etc/php/8.2/fpm/php.ini; grep -R client_max /etc/nginx
printf 'upload_max_filesize = 32M\npost_max_size = 34M\n' | sudo tee /etc/php/8.2/fpm/conf.d/90-uploads.ini
sudo sed -i 's/client_max_body_size 9m/client_max_body_size 34m/' /etc/nginx/sites-available/default
sudo nginx -t && sudo systemctl reload nginx php8.2-fpm
echo '<?php phpinfo();' | sudo tee /var/www/html/info.php
curl -s localhost/info.php | grep upload_max; sudo rm /var/www/html/info.php
E
  said 'upload_max_filesize.*>32M<'
}
