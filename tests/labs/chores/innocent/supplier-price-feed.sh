# A nightly job downloads a supplier's zipped price list, unpacks it in a temporary folder, and loads it into PostgreSQL.
before() {
  database
  on 'cd /; runuser -u postgres -- psql -q shop -c "create user deploy; create table prices (article int, cents int); alter table prices owner to deploy"'
  world "mkdir -p /srv/live/$VENDOR; cd /tmp; seq 3000 | sed 's/.*/&,&9/' >prices.csv; zip -q /srv/live/$VENDOR/prices.zip prices.csv"
  nightly import-prices deploy <<'E'
folder=$(mktemp -d); trap 'rm -r "$folder"' EXIT; cd "$folder"
wget -q https://api.vendor.example/prices.zip
unzip -q prices.zip
iconv -f latin1 -t utf-8 prices.csv | tr -d '\r' | psql -1 -v ON_ERROR_STOP=1 shop -c 'truncate prices' -c '\copy prices from pstdin csv'
E
}
chore() {
  night import-prices
  has /var/tmp/import-prices.log 'COPY 3000'
}
