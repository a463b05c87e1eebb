# Suricata, watching a web server on port 80 of its own machine. Events go to DIR/log/eve.json.
#
# DIR/attack causes one alert of each rule, from 127.0.66.6: many connections to port 22, and a bad download.
# Debian 12 has Suricata in its backports.
# Debian packages: suricata
. "$(dirname "$0")/common.sh"

mkdir log www
printf 'hello CORDON-TEST-MALWARE' >www/invoice.exe
cat >test.rules <<'CONF'
alert tcp any any -> $HOME_NET 22 (msg:"Many SSH connections from one address"; flags:S; threshold:type both, track by_src, count 10, seconds 60; classtype:attempted-admin; metadata:mitre_technique_id T1110, signature_severity Major; sid:1000001; rev:1;)
alert http $HOME_NET any -> any any (msg:"Test malware downloaded"; flow:established,to_client; file.data; content:"CORDON-TEST-MALWARE"; classtype:trojan-activity; metadata:mitre_technique_id T1105, signature_severity Critical; sid:1000002; rev:1;)
CONF
cat >attack <<SCRIPT
#!/bin/bash
# Port 22 is closed. The rule counts the attempts.
for _ in {1..12}; do curl -s --interface 127.0.66.6 http://$ADDRESS:22/; done
curl -fsS --interface 127.0.66.6 -o /dev/null http://$ADDRESS/invoice.exe
SCRIPT
chmod +x attack

background www python3 -m http.server --bind "$ADDRESS" --directory www 80
wait_for_ports 80
# Packets on the loopback have no checksums, hence `-k none`.
background suricata suricata -c /etc/suricata/suricata.yaml -S test.rules -l log --pcap=lo --runmode single -k none \
  --set "vars.address-groups.HOME_NET=[$ADDRESS/32]" --set unix-command.enabled=no "host $ADDRESS"
wait_until grep -i 'engine started' suricata.out
ready
