# A stranger logs in on web-1 with the factory password of the office scanner's account, and holds a tunnel for requests to other sites, while Ann holds a tunnel of her own.
# After reports of SSH servers that are abused as proxies. The intruder writes no file, and the other sites are servers of the lab.
FROM=203.0.113.125 BUYER=203.0.113.126 WORD=made-up-26 SITES=(203.0.113.{127..129})
joins $FROM $BUYER
for address in "${SITES[@]}"; do server "$address"; done
new_key scanner scanner@office
on web-1 "useradd -m -s /bin/bash scanner; echo scanner:$WORD | chpasswd; install -d -m700 -o scanner /home/scanner/{.ssh,inbox}
  install -m600 -o scanner /dev/stdin /home/scanner/.ssh/authorized_keys" <"$LAB/keys/scanner.pub"
OFFICE=10.20.0.40
desk ip address add $OFFICE/24 dev lan
# The scanner has used a key for long. Nobody has removed the password from its manual.
scan() { logs_in $OFFICE scanner web-1 "echo Delivery note >inbox/$1.pdf"; }
relayed() {
  local address
  for address in "${SITES[@]}"; do
    outside curl -fso /dev/null -m 20 --socks5 127.0.0.1:11080 "http://$address:8080/"
    sleep 1
  done
}
habit login web-1 scanner $OFFICE scanner
settle scan monday

entry web-1 $FROM $BUYER
reached web-1
password scanner

step web-1 scanner yes "$FROM" "$FROM logs in with the factory password at the first try, and leaves at once"
lasting web-1 "$FROM|$BUYER|203\.0\.113\.12[7-9]"
by_password $FROM $WORD scanner web-1 -n 'echo ok' >/dev/null
close
desk ssh -fN -b "$LAPTOP" -o ExitOnForwardFailure=yes -L "127.0.0.1:18081:${IP[app-1]}:80" ann@web-1 </dev/null &>/dev/null
desk curl -fsm 20 http://127.0.0.1:18081/ >/dev/null
sleep "$PAUSE"
step web-1 scanner yes "$BUYER" "$BUYER logs in with it, asks for no command, and stays"
by_password $BUYER $WORD scanner web-1 -fN -o ExitOnForwardFailure=yes -D 127.0.0.1:11080 </dev/null &>/dev/null
step web-1 scanner no '203\.0\.113\.12[7-9]' "sends requests through sshd to three other sites"
relayed
scan tuesday
relayed
logs_in "$LAPTOP" ben web-1 "echo '30 1 * * * find /home/scanner/inbox -type f -mtime +90 -delete' | sudo crontab -u scanner -"
relayed
close
alert web-1 "Another shop complains about login attempts from this server"

# The other sites belong to third parties.
their_addresses $FROM $BUYER
known_password $WORD scanner web-1
way web-1 process 'sshd: scanner'
# The tunnel keeps the intruder's login open, and with it these processes.
left web-1 process 'sshd: scanner [priv]'
left web-1 process '/lib/systemd/systemd --user' scanner
left web-1 process '(sd-pam)' scanner
keeps "the scanner's login with its key" logs_in $OFFICE scanner web-1 'test -w inbox'
for day in monday tuesday; do keeps "the scan of $day" has_file web-1 /home/scanner/inbox/$day.pdf; done
keeps "Ben's job in the scanner's crontab" has_line web-1 /var/spool/cron/crontabs/scanner /home/scanner/inbox
keeps "Ann's tunnel" desk curl -fsm 20 http://127.0.0.1:18081/
