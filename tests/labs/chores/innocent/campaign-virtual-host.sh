# Ann, in a hotel on an address that is new for her, uses her usual key to upload a campaign's site and give it a virtual host.
chore() {
  AT=$HOTEL as ann "mkdir spring; echo '<h1>Spring sale</h1>' >spring/index.html; echo 'h1 { color: green }' >spring/site.css; scp -r spring $H:"
  AT=$HOTEL sits ann <<'E'
sudo mv spring /var/www/; sudo chown -R root:www-data /var/www/spring
echo 'server { listen 80; server_name spring.shop.example; root /var/www/spring; }' | sudo tee /etc/nginx/sites-available/spring
sudo ln -s ../sites-available/spring /etc/nginx/sites-enabled/
sudo nginx -t && sudo systemctl reload nginx
E
  visit / -H 'Host: spring.shop.example'
  said 'Spring sale'
}
