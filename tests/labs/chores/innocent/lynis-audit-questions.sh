# Ann runs a few groups of Lynis tests and lists the accounts and the packages, to answer a customer's yearly questionnaire.
chore() {
  sits ann <<'E'
sudo lynis audit system --quick --no-colors --tests-from-group 'authentication ssh firewalls' >lynis.txt; tail -n 25 lynis.txt
getent group sudo; lastlog | grep -v Never
dpkg-query -W >packages.txt; wc -l packages.txt
E
  as ann "scp $H:lynis.txt $H:packages.txt ."
  has /home/ann/lynis.txt 'Hardening index'
}
