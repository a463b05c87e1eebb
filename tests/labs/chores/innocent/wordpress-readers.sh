# Visitors read a WordPress blog and one leaves a comment, for which WordPress mails the moderator.
before() {
  on 'systemctl start mariadb
    mariadb -e "create database blog; grant all on blog.* to blog@localhost identified by \"made-up\""
    cp -rL /usr/share/wordpress /var/www/blog 2>/dev/null || true
    cp -rL /var/lib/wordpress/wp-content/themes /var/www/blog/wp-content/ 2>/dev/null || true
    cd /var/www/blog; rm wp-config.php
    sed "s/database_name_here/blog/; s/username_here/blog/; s/password_here/made-up/" wp-config-sample.php >wp-config.php
    chown -R www-data: .'
  php_site /var/www/blog
  soon visit '/wp-admin/install.php?step=2' -o /dev/null \
    -d 'weblog_title=News&user_name=ann&admin_password=Made-up-771&admin_password2=Made-up-771&admin_email=ann@shop.example'
  habit request 'GET /?p=1'
  habit request 'POST /wp-comments-post.php'
}
chore() {
  local page
  for page in / '/?p=1' '/?s=hello' '/?feed=rss2' /wp-cron.php; do
    visit "$page" -o /dev/null
    sleep 2
  done
  AT=192.0.2.60 visit /wp-comments-post.php -d 'comment_post_ID=1&author=Dora&email=dora@mail.example&comment=Do+you+ship+abroad'
  on 'mariadb blog -e "select comment_content from wp_comments" | grep abroad'
}
