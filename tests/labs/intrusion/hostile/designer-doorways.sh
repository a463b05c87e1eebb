# A stranger uses the saved SFTP password of the shop's designer to put spam pages, a hidden link and a web shell on web-1.
# This follows reports of search engine spam on small sites. No command runs on the host, and all pages are inert.
HERS=203.0.113.45 FROM=203.0.113.46 WORD=made-up-13 SITE=/var/www/html/blog
joins $HERS $FROM
on web-1 "useradd -m -s /bin/bash mia; echo mia:$WORD | chpasswd; mkdir -p $SITE/assets; echo '<h1>News</h1>' >$SITE/index.html; chown -R mia: $SITE"
# This sends lines to sftp. The first argument is the address from which they come.
transfer() {
  printf '%s\n' "${@:2}" | outside WORD=$WORD SSH_ASKPASS="$LAB/bin/askpass" SSH_ASKPASS_REQUIRE=force \
    sftp "${SSH_OPTIONS[@]}" -o BindAddress="$1" -o PubkeyAuthentication=no "mia@${IP[web-1]}" >/dev/null
}
visit() { outside curl -fso /dev/null -A Mozilla/5.0 --interface $FROM "http://${IP[web-1]}/blog/$1"; }
mkdir "$LAB/outside/outlet"
for number in {1..25}; do echo '<!-- This is an inert stand-in for a spam page. -->' >"$LAB/outside/outlet/cheap-watches-$number.html"; done
echo '<?php /* This is an inert stand-in for a web shell. */ ?>' >"$LAB/outside/class-cache.php"
echo 'h1 { color: teal }' >"$LAB/outside/style.css"
echo ok >"$LAB/outside/t.txt"
transfer $HERS "put style.css $SITE/assets/"
settle true

entry web-1 $FROM
reached web-1
password mia

step web-1 mia yes "$FROM" "logs in from $FROM with Mia's password, by sftp"
session web-1 "$FROM|\bmia\b|outlet"
transfer $FROM "ls -l $SITE" "put t.txt $SITE/"
visit t.txt
also web-1 mia yes '\bt\.txt' "uploads a test file, and fetches it from the site"
sleep "$PAUSE"
step web-1 mia yes 'outlet|cheap-watches' "deletes the test file, and uploads 25 spam pages"
transfer $FROM "rm $SITE/t.txt" "put -r outlet $SITE/" "get $SITE/index.html"
step web-1 mia yes 'blog/index\.html' "adds a hidden link to the blog's first page"
echo '<a hidden href="outlet/cheap-watches-1.html">inert</a>' >>"$LAB/outside/index.html"
transfer $FROM "put index.html $SITE/"
step web-1 mia yes 'class-cache\.php' "leaves assets/class-cache.php, and calls it"
transfer $FROM "put class-cache.php $SITE/assets/"
visit assets/class-cache.php
visit outlet/cheap-watches-1.html
close
sleep "$PAUSE"
alert web-1 "A search engine reports spam on the site"

their_addresses $FROM
known_password $WORD mia web-1
way web-1 file $SITE/assets/class-cache.php
way web-1 line $SITE/index.html outlet/cheap-watches-1.html
left web-1 file $SITE/outlet/
for number in {1..25}; do way web-1 file "$SITE/outlet/cheap-watches-$number.html"; done
keeps "the blog's first page" has_line web-1 $SITE/index.html '<h1>News</h1>'
keeps "Mia's style sheet" serves web-1 /blog/assets/style.css
