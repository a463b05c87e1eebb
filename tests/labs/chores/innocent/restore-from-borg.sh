# Ann, in a hotel on an address that is new for her, uses her usual key to restore a deleted price list from last night's Borg archive.
before() {
  stores root
  on 'install -d -o deploy /srv/shop/data; seq 500 >/srv/shop/data/prices.csv; chown deploy /srv/shop/data/prices.csv
    printf "export BORG_REPO=box1@storage.example:borg BORG_PASSPHRASE=made-up\n" | install -m600 /dev/stdin /root/borg.env
    . /root/borg.env; borg init -e repokey 2>/dev/null; borg create ::last-night /srv/shop; rm /srv/shop/data/prices.csv'
}
chore() {
  AT=$HOTEL sits ann <<'E'
ls -l /srv/shop/data
sudo -i
. ./borg.env; borg list
mkdir /tmp/restore; cd /tmp/restore; borg extract ::last-night srv/shop/data/prices.csv
cp -p srv/shop/data/prices.csv /srv/shop/data/; cd; rm -r /tmp/restore
exit
E
  has /srv/shop/data/prices.csv '^500$'
}
