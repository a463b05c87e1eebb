# A mail system for corp.example: Postfix and Dovecot 2.3. It delivers to no other domain.
#
# Ports: SMTP 25, submission 587 (STARTTLS and login), IMAP 143 and 993, Dovecot's HTTP API 8080 (doveadm:api-pw).
# Mailboxes: user01 to user50, phish-report and soc, each @corp.example with the password "pw".
# The master user opens any mailbox: log in as "user01@corp.example*sweeper" with the password "sweep".
# OAuth: http://ADDRESS:8081/token gives tokens for every mailbox to the client "cordon" with the secret "app-secret".
# Emptying DIR/tokens revokes them.
# The setting DOVECOT_CONF has further lines for Dovecot's configuration.
# Clients trust DIR/ca.pem. To look inside: doveadm -c DIR/dovecot.conf search -A mailbox INBOX
# Debian packages: dovecot-imapd dovecot-lmtpd libnet-ssleay-perl postfix swaks
. "$(dirname "$0")/common.sh"

mkdir postfix queue run state
install -d -o mail -g mail mail recoverable
install -d -o postfix data
make_certificate mail.corp.example
echo 'sweeper:{PLAIN}sweep' >masters
printf '%s@corp.example:{PLAIN}pw::::::\n' user{01..50} phish-report soc >users

cat >dovecot.conf <<CONF
protocols = imap lmtp
listen = $ADDRESS
base_dir = $DIR/run
state_dir = $DIR/state
log_path = /dev/stderr
ssl = yes
ssl_cert = <$DIR/cert.pem
ssl_key = <$DIR/key.pem
disable_plaintext_auth = no
auth_mechanisms = plain login xoauth2
auth_failure_delay = 0
auth_master_user_separator = *
first_valid_uid = 1
mail_fsync = never
mail_location = maildir:$DIR/mail/%u
doveadm_password = api-pw
passdb {
  driver = oauth2
  mechanisms = xoauth2
  args = $DIR/oauth2.conf
}
passdb {
  driver = passwd-file
  mechanisms = plain login
  args = $DIR/masters
  master = yes
  result_success = continue
}
passdb {
  driver = passwd-file
  mechanisms = plain login
  args = $DIR/users
}
userdb {
  driver = passwd-file
  args = $DIR/users
  default_fields = uid=mail gid=mail home=$DIR/mail/%u
}
namespace inbox {
  inbox = yes
  separator = /
  mailbox All {
    special_use = \All
  }
  mailbox Junk {
    special_use = \Junk
    auto = create
  }
}
# Purged mail goes here. The owner of the mailbox does not see this folder in listings.
namespace recoverable {
  prefix = Recoverable/
  separator = /
  location = maildir:$DIR/recoverable/%u
  hidden = yes
  list = no
  subscriptions = no
  mailbox purged {
    auto = create
  }
}
# Processes are reused, because a search logs in to every mailbox.
service imap-login {
  service_count = 0
}
service imap {
  service_count = 0
}
# A failed login would delay the next ones from the same address.
service anvil {
  unix_listener anvil-auth-penalty {
    mode = 0
  }
}
service doveadm {
  inet_listener http {
    port = 8080
  }
}
service lmtp {
  inet_listener lmtp {
    port = 24
  }
}
service auth {
  inet_listener sasl {
    port = 12345
  }
}
${DOVECOT_CONF:-}
CONF
# A token names the application, and not a mailbox, as in Exchange Online.
cat >oauth2.conf <<CONF
introspection_mode = post
introspection_url = http://$ADDRESS:8081/introspect
username_attribute = client_id
username_format = cordon
active_attribute = active
active_value = true
CONF
touch tokens
cat >oauth.py <<'PYTHON'
import http.server, json, os, pathlib, secrets, urllib.parse

class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        status, answer = 401, {"error": "invalid_client"}
        if self.path == "/introspect":
            is_active = form.get("token") in pathlib.Path("tokens").read_text().split()
            status, answer = 200, {"active": str(is_active).lower(), "client_id": "cordon"}
        elif (form.get("client_id"), form.get("client_secret")) == ("cordon", "app-secret"):
            status, answer = 200, {"access_token": secrets.token_urlsafe(900), "expires_in": 3600}
            with open("tokens", "a") as tokens:
                print(answer["access_token"], file=tokens)
        body = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

http.server.ThreadingHTTPServer((os.environ["ADDRESS"], 8081), Handler).serve_forever()
PYTHON
cat >postfix/main.cf <<CONF
compatibility_level = 3.6
queue_directory = $DIR/queue
data_directory = $DIR/data
maillog_file = /dev/stdout
inet_interfaces = loopback-only
inet_protocols = ipv4
myhostname = mail.corp.example
mydestination =
alias_maps =
smtpd_peername_lookup = no
virtual_mailbox_domains = corp.example
virtual_mailbox_maps = static:any
virtual_transport = lmtp:inet:$ADDRESS:24
default_transport = error:no mail leaves this machine
message_size_limit = 60000000
smtpd_tls_cert_file = $DIR/cert.pem
smtpd_tls_key_file = $DIR/key.pem
smtpd_tls_security_level = may
smtpd_sasl_type = dovecot
smtpd_sasl_path = inet:$ADDRESS:12345
smtpd_relay_restrictions = permit_sasl_authenticated reject_unauth_destination
CONF
# The address is set here because `inet_interfaces` accepts only addresses that an interface lists.
cat >postfix/master.cf <<CONF
$ADDRESS:25   inet  n - n - - smtpd
$ADDRESS:587  inet  n - n - - smtpd -o smtpd_sasl_auth_enable=yes -o smtpd_tls_security_level=encrypt -o smtpd_recipient_restrictions=permit_sasl_authenticated,reject
cleanup    unix  n - n - 0 cleanup
qmgr       unix  n - n 300 1 qmgr
rewrite    unix  - - n - - trivial-rewrite
bounce     unix  - - n - 0 bounce
defer      unix  - - n - 0 bounce
trace      unix  - - n - 0 bounce
verify     unix  - - n - 1 verify
tlsmgr     unix  - - n 1000? 1 tlsmgr
lmtp       unix  - - n - - lmtp
error      unix  - - n - - error
retry      unix  - - n - - error
proxymap   unix  - - n - - proxymap
anvil      unix  - - n - 1 anvil
postlog    unix-dgram n - n - 1 postlogd
CONF

background oauth python3 oauth.py
background dovecot dovecot -F -c "$DIR/dovecot.conf"
postfix -c "$DIR/postfix" check
background postfix env MAIL_CONFIG="$DIR/postfix" "$(postconf -dh daemon_directory)/master" -s
wait_for_ports 24 143 8080 8081 25
ready
