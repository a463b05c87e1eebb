# Ann, at home on an address that is new for her, uses her usual key to upload product photos by SFTP and make small copies of them.
before() {
  on 'install -d -o ann -g www-data /var/www/html/photos'
  world 'cd /people/ann; for name in mug cap bag; do convert -size 600x400 gradient:red-blue $name.jpg; done'
}
chore() {
  AT=$HOME_LINE as ann "printf '%s\n' 'cd /var/www/html/photos' 'put *.jpg' 'chmod 644 *.jpg' 'ls -l' | sftp -b - $H"
  AT=$HOME_LINE sits ann <<'E'
cd /var/www/html/photos; mkdir small
mogrify -path small -resize 200x -strip *.jpg; identify small/*
E
  visit /photos/small/mug.jpg -o /dev/null
}
