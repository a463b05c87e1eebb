# PostgreSQL at postgres://soc:pw@ADDRESS/events, with the empty table ocsf(time, class, event jsonb).
#
# TLS is optional. Clients trust DIR/ca.pem.
# Debian packages: postgresql
. "$(dirname "$0")/common.sh"

PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH
as_postgres() { setpriv --reuid=postgres --regid=postgres --init-groups "$@"; }

make_private /dev/shm
make_certificate db.corp.example
chown postgres key.pem
install -d -o postgres data
echo pw >password
as_postgres initdb -D data -U soc --pwfile=password -A scram-sha-256 -E UTF8 --locale=C --no-sync
cat >>data/postgresql.conf <<CONF
listen_addresses = '$ADDRESS'
unix_socket_directories = ''
fsync = off
ssl = on
ssl_cert_file = '$DIR/cert.pem'
ssl_key_file = '$DIR/key.pem'
CONF
echo 'host all all samenet scram-sha-256' >>data/pg_hba.conf

background postgres as_postgres postgres -D data
wait_until pg_isready -h "$ADDRESS"
psql -X -q -v ON_ERROR_STOP=1 "postgres://soc:pw@$ADDRESS/postgres" <<'SQL'
create database events;
\connect events
create table ocsf (time timestamptz not null, class text not null, event jsonb not null);
create index on ocsf using gin (event jsonb_path_ops);
create index on ocsf (class, time desc);
SQL
ready
