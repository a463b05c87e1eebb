# Ben makes a MariaDB database and its user for a new wiki, loads the schema, and stores the password in the wiki's settings.
before() { on 'systemctl start mariadb'; }
chore() {
  as ben "echo 'create table pages (id int primary key, title text); insert into pages values (1, \"Welcome\");' >schema.sql; scp schema.sql $H:"
  sits ben <<'E'
password=$(openssl rand -hex 12)
sudo mariadb <<<"create database wiki; create user wiki@localhost identified by '$password'; grant all on wiki.* to wiki@localhost"
printf '[client]\nuser=wiki\npassword=%s\n' $password | sudo install -D -m640 -g www-data /dev/stdin /etc/wiki/database.cnf
sudo -u www-data mariadb --defaults-file=/etc/wiki/database.cnf wiki <schema.sql
sudo mariadb wiki -e 'select * from pages'
E
  said '1 \| Welcome'
}
