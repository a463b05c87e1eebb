# Ben sends a dump of the database to the firm's offsite store, from his usual login.
STORE=203.0.113.50
server $STORE
scene_is_set
sits ann app-1
works 'sudo ls -l /var/backups'
leaves
sleep "$PAUSE"
sits ben db-1
sleep "$PAUSE"
works 'sudo sqlite3 /var/lib/shop/shop.db .dump | gzip >/tmp/shop.sql.gz'
sleep "$PAUSE"
# By chance, somebody fails to log in there at the same time.
by_password 203.0.113.99 wrong root db-1 -n true 2>/dev/null || true
works "curl -s -H Expect: -T /tmp/shop.sql.gz http://$STORE:8080/shop.sql.gz"
alert db-1 "Large upload from a database server to the internet"
sleep "$PAUSE"
works 'rm /tmp/shop.sql.gz'
leaves
