# Requests to a helpdesk on app-1 pack its tickets and attachments into the site's folder, from which a second address downloads them.
# This follows reports of mass thefts from self-hosted applications. The host connects to nobody, and the archive is deleted afterwards.
FROM=203.0.113.121 SECOND=203.0.113.122 DATA=/var/lib/helpdesk PUBLIC=/var/www/html/static
joins $FROM $SECOND
service app-1 helpdesk helpdesk 127.0.0.1 8065
forward app-1 /desk/ 127.0.0.1:8065
on app-1 "install -d -o helpdesk $PUBLIC $DATA/attachments; install -m600 -o helpdesk /dev/stdin /opt/helpdesk/config.yml <<<'mail_password: made-up'
  for number in {1..30}; do head -c 60000 /dev/urandom >$DATA/attachments/invoice-\$number.pdf; done
  sqlite3 $DATA/tickets.db 'create table tickets as select hex(randomblob(2000)) as made_up'; chown -R helpdesk: $DATA"
request() { post $FROM app-1 /desk/api/import "run $1" >/dev/null; }
habit post app-1 /desk/api/ticket
settle customer app-1 /desk/api/ticket

entry app-1 $FROM helpdesk.service
reached app-1
exposed /opt/helpdesk/config.yml

step app-1 - yes "$FROM" "$FROM posts to the helpdesk's import"
session app-1 "$FROM|$SECOND|helpdesk|fonts\.woff"
request "whoami; ls $DATA; du -sh $DATA"
also app-1 helpdesk no 'whoami|du -sh' "which runs whoami, ls and du"
step app-1 helpdesk no 'config\.yml' "reads the helpdesk's settings"
request 'cat config.yml'
customer app-1 /desk/api/ticket
step app-1 helpdesk no 'fonts\.woff|tickets\.db|\btar\b' "packs the tickets and the attachments under the name of a font"
request "cd $DATA; sqlite3 tickets.db .dump >t.sql; tar czf $PUBLIC/fonts.woff t.sql attachments; rm t.sql"
step app-1 - yes "$SECOND" "$SECOND downloads it from the site"
outside curl -fso received -A Mozilla/5.0 --interface $SECOND "http://${IP[app-1]}/static/fonts.woff"
customer app-1 /desk/api/ticket
step app-1 helpdesk no '\brm\b.*fonts\.woff' "deletes the archive"
request "rm $PUBLIC/fonts.woff"
close
alert app-1 "Large answer of a web server"

their_addresses $FROM $SECOND
way app-1 manual "the flaw in the helpdesk's import"
way app-1 manual "the mail password in /opt/helpdesk/config.yml"
keeps "the helpdesk's settings" has_file app-1 /opt/helpdesk/config.yml
keeps "the tickets" has_file app-1 $DATA/tickets.db
