# Ben, at home on an address that is new for him, uses his usual key to fetch a dump of the shop's database, so that he can reproduce a bug.
before() { database; }
chore() {
  AT=$HOME_LINE as ben "ssh $H 'cd /; sudo -u postgres psql -Atc \"select version()\"'
    ssh $H 'cd /; sudo -u postgres pg_dump -Fc --no-owner shop' >shop.dump
    pg_restore -l shop.dump"
  said 'TABLE DATA public customers'
}
