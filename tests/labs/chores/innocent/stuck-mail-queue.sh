# Ann, in a hotel on an address that is new for her, uses her usual key to find that Exim is stopped, start it, and deliver the waiting mail.
before() {
  on 'for order in 1 2 3; do printf "Subject: Order $order\n\nThank you.\n" | sendmail -odq ann@localhost; done'
}
chore() {
  AT=$HOTEL sits ann <<'E'
systemctl is-active exim4; sudo mailq
sudo tail -n 5 /var/log/exim4/mainlog
sudo systemctl start exim4; sudo exim4 -qff
printf 'Subject: Test\n\nDoes it work again?\n' | /usr/sbin/sendmail ann@localhost
sudo exim4 -bpc; grep ^Subject /var/mail/ann
E
  has /var/mail/ann 'Order 3'
}
