# Ann, at home on an address that is new for her, uses her usual key to correct the opening hours on a static page.
before() { on 'echo "<h1>Opening hours</h1><p>Monday to Fridya, 9 to 17</p>" >/var/www/html/hours.html'; }
chore() {
  AT=$HOME_LINE sits ann <<'E'
cd /var/www/html; ls -l
grep -rn Fridya .
sudo sed -i 's/Fridya/Friday/' hours.html
curl -s localhost/hours.html
E
  visit /hours.html
  has /var/www/html/hours.html Friday
}
