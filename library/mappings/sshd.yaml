mapping: sshd
summary: Logins of OpenSSH, from syslog files or the journal
format: syslog
rules:
  # Any account can log under sshd's name. The journal records who did.
  - {when: "!(record.program in ['sshd', 'sshd-session', 'sshd-auth', 'sshd.pam', 'sshd-session.pam', '/usr/sbin/sshd']) || coalesce(record.uid, 0) != 0", ignore: true}
  # One attempt writes several lines, and only one of them counts. A refused key is no failure: clients offer all their keys.
  - match:
      # The client chooses the user name, so the address is the one at the end of the line.
      - '^Failed (?P<method>password|keyboard-interactive\S*) for (?P<unknown>invalid user )?(?P<user>.*) from (?P<ip>\S+) port (?P<port>\d{1,5}) ssh2$'
      # The id of a certificate follows the address, after a colon. sshd cuts user names at the first colon.
      - '^(?P<accepted>Accepted) (?P<method>\S+) for (?P<user>[^:]*) from (?P<ip>\S+) port (?P<port>\d{1,5}) ssh2(: .*)?$'
      # After a few failures, OpenSSH 9.8 and newer turn further attempts away before a user is named.
      - '^drop connection #\d+ from \[(?P<ip>\S+)\]:(?P<port>\d{1,5}) on \S+ (?P<penalty>penalty: failed authentication)$'
    class: authentication
    remember: &connection "[record.host, record.pid, match.ip, match.port]"
    event:
      activity_id: 1
      time: ${record.time}
      status_id: "${has(match.accepted) ? 1 : 2}"
      severity_id: "${has(match.accepted) ? 1 : 2}"
      status_detail: "${has(match.unknown) ? 'invalid user' : coalesce(match.penalty)}"
      auth_protocol: ${match.method}
      is_remote: true
      user: {name: "${coalesce(match.user, '')}"}
      src_endpoint: {ip: "${canonical('ip', match.ip.split('%')[0])}", port: "${int(match.port)}"}
      dst_endpoint: {hostname: "${record.host}"}
      device: {hostname: "${record.host}"}
      actor: {process: {name: "${record.program}", pid: "${record.pid}"}}
      service: {name: sshd}
      message: ${record.message}
      metadata: {product: {name: OpenSSH}}
  # A server that takes only keys writes no failure. There, a connection that ends after it named a user counts once.
  - match: '^(?:Connection (?:closed|reset) by|Disconnected from|Disconnecting|ssh_dispatch_run_fatal: Connection from) (?:(?P<unknown>invalid)|authenticating) user (?P<user>[^:]*) (?P<ip>[0-9A-Fa-f.:]+(?:%\S+)?) port (?P<port>\d{1,5})(?::.*)? \[preauth\]$'
    class: authentication
    unless_remembered: *connection
    event:
      activity_id: 1
      time: ${record.time}
      status_id: 2
      severity_id: 2
      status_detail: "${has(match.unknown) ? 'invalid user' : 'closed before authentication'}"
      is_remote: true
      user: {name: "${match.user}"}
      src_endpoint: {ip: "${canonical('ip', match.ip.split('%')[0])}", port: "${int(match.port)}"}
      dst_endpoint: {hostname: "${record.host}"}
      device: {hostname: "${record.host}"}
      actor: {process: {name: "${record.program}", pid: "${record.pid}"}}
      service: {name: sshd}
      message: ${record.message}
      metadata: {product: {name: OpenSSH}}

examples:
  - name: each attempt counts once
    origin: &debian12 recorded from OpenSSH 9.2 on Debian 12
    input: |
      2026-12-22T03:48:28.074651+00:00 vm sshd[4818]: pam_unix(sshd:auth): authentication failure; logname= uid=0 euid=0 tty=ssh ruser= rhost=127.0.66.6  user=alice
      2026-12-22T03:48:28.076282+00:00 vm sshd[4818]: Failed password for alice from 127.0.66.6 port 43163 ssh2
      2026-12-22T03:48:28.085739+00:00 vm sshd[4818]: Connection closed by authenticating user alice 127.0.66.6 port 43163 [preauth]
      2026-12-22T03:48:28.377725+00:00 vm sshd[4823]: Invalid user oracle from 127.0.66.6 port 39093
      2026-12-22T03:48:28.395284+00:00 vm sshd[4823]: pam_unix(sshd:auth): check pass; user unknown
      2026-12-22T03:48:28.395360+00:00 vm sshd[4823]: pam_unix(sshd:auth): authentication failure; logname= uid=0 euid=0 tty=ssh ruser= rhost=127.0.66.6
      2026-12-22T03:48:28.395387+00:00 vm sshd[4823]: Failed password for invalid user oracle from 127.0.66.6 port 39093 ssh2
      2026-12-22T03:48:28.407965+00:00 vm sshd[4823]: Connection closed by invalid user oracle 127.0.66.6 port 39093 [preauth]
      2026-12-22T03:48:28.679601+00:00 vm sshd[4827]: Accepted password for alice from 127.0.66.6 port 44877 ssh2
      2026-12-22T03:48:28.681012+00:00 vm sshd[4827]: pam_unix(sshd:session): session opened for user alice(uid=4001) by (uid=0)
      2026-12-22T03:48:29.003410+00:00 vm sshd[4834]: Accepted publickey for alice from 127.0.0.5 port 47473 ssh2: ED25519 SHA256:+O9WSiKkG9tzvbdcUsDqANICKICEk+qn+eyZJEJns58
    events:
      - {type_uid: 300201, status_id: 2, user: {name: alice}, src_endpoint: {ip: 127.0.66.6, port: 43163}, device: {hostname: vm}}
      - {status_id: 2, user: {name: oracle}, status_detail: invalid user}
      - {status_id: 1, user: {name: alice}, auth_protocol: password}
      - {status_id: 1, auth_protocol: publickey, src_endpoint: {ip: 127.0.0.5}}
  - name: neither a user name nor a certificate chooses the address
    origin: *debian12
    input: |
      2026-12-22T03:58:50.818472+00:00 vm sshd[18642]: Invalid user root from 203.0.113.9 port 22 ssh2 from 127.0.66.6 port 46157
      2026-12-22T03:58:50.827190+00:00 vm sshd[18642]: Failed password for invalid user root from 203.0.113.9 port 22 ssh2 from 127.0.66.6 port 46157 ssh2
      2026-12-22T03:58:51.183649+00:00 vm sshd[18666]: Invalid user \303\274n\303\257 from 127.0.66.6 port 51193
      2026-12-22T03:58:51.198333+00:00 vm sshd[18666]: Failed password for invalid user \303\274n\303\257 from 127.0.66.6 port 51193 ssh2
      2026-12-22T03:58:51.469616+00:00 vm sshd[18670]: Invalid user  from 127.0.66.6 port 55405
      2026-12-22T03:58:51.474451+00:00 vm sshd[18670]: Failed password for invalid user  from 127.0.66.6 port 55405 ssh2
      2026-12-25T11:46:54.987347+00:00 vm sshd[29699]: Accepted publickey for alice from 127.0.104.66 port 33947 ssh2: ED25519-CERT SHA256:1Kf9B6ejs2WklvP1+H6OdVxLWdr/nz+AkE5gG6Ee+MM ID x from 203.0.113.9 port 22 ssh2 (serial 0) CA ED25519 SHA256:pTYy4eyxkCaHafHAwX1PG5+HlTLd8nMfPE9qUY3wIWY
    events:
      - {user: {name: root from 203.0.113.9 port 22 ssh2}, src_endpoint: {ip: 127.0.66.6}}
      - {user: {name: '\303\274n\303\257'}}
      - {user: {name: ""}}
      - {user: {name: alice}, src_endpoint: {ip: 127.0.104.66}}
  - name: a folded line counts as often as it was repeated
    origin: *debian12
    input: |
      2026-12-22T03:48:36.393082+00:00 vm sshd[5336]: Failed password for alice from 127.0.66.7 port 37391 ssh2
      2026-12-22T03:48:36.435983+00:00 vm sshd[5336]: message repeated 2 times: [ Failed password for alice from 127.0.66.7 port 37391 ssh2]
      2026-12-22T03:48:36.443733+00:00 vm sshd[5336]: Connection closed by authenticating user alice 127.0.66.7 port 37391 [preauth]
      2026-12-22T03:48:36.450962+00:00 vm sshd[5336]: PAM 2 more authentication failures; logname= uid=0 euid=0 tty=ssh ruser= rhost=127.0.66.7  user=alice
    events: [{status_id: 2}, {status_id: 2}, {status_id: 2, src_endpoint: {ip: 127.0.66.7}}]
  - name: the traditional format, RFC 5424 and the journal
    origin: recorded from OpenSSH 9.2, rsyslog 8.2302 and journald 252; the journal entry is shortened
    input: |
      Dec 25 11:46:52 vm sshd[29624]: Failed password for alice from 127.0.66.6 port 50271 ssh2
      <38>1 2026-12-25T11:46:52.143827+00:00 vm sshd 29624 - -  Failed password for alice from 127.0.66.6 port 50271 ssh2
      {"_PID":"29624","_HOSTNAME":"vm","MESSAGE":"Failed password for alice from 127.0.66.6 port 50271 ssh2","_COMM":"sshd","SYSLOG_IDENTIFIER":"sshd","_UID":"0","__REALTIME_TIMESTAMP":"1798199212143807"}
    events: [{time: 1798199212000}, {time: 1798199212143}, {time: 1798199212143, actor: {process: {pid: 29624}}}]
  - name: sshd-session, and attempts that a penalty turns away
    origin: recorded from OpenSSH 10.0 of Debian 13
    input: |
      2026-12-22T03:48:05.780103+00:00 vm unix_chkpwd[4597]: password check failed for user (alice)
      2026-12-22T03:48:05.780535+00:00 vm sshd-session[4595]: pam_unix(sshd:auth): authentication failure; logname= uid=0 euid=0 tty=ssh ruser= rhost=127.0.66.6  user=alice
      2026-12-22T03:48:05.780736+00:00 vm sshd-session[4595]: Failed password for alice from 127.0.66.6 port 36847 ssh2
      2026-12-22T03:48:05.833735+00:00 vm sshd-session[4595]: Connection closed by authenticating user alice 127.0.66.6 port 36847 [preauth]
      2026-12-22T03:48:05.843718+00:00 vm sshd[4548]: drop connection #0 from [127.0.66.6]:58687 on [127.0.90.1]:2224 penalty: failed authentication
    events:
      - {status_id: 2, user: {name: alice}}
      - {status_id: 2, user: {name: ""}, src_endpoint: {ip: 127.0.66.6}, status_detail: "penalty: failed authentication"}
  - name: quoted and forged lines are ignored
    origin: model-written
    input: |
      Dec 25 11:46:52 sudo: sshd[1]: Failed password for root from 203.0.113.9 port 22 ssh2
      Dec 25 11:46:52 vm sudo: vm sshd[1]: Failed password for root from 203.0.113.9 port 22 ssh2
      Dec 25 11:46:52 vm sshd[7]: Received disconnect from 192.0.2.1 port 9:11: Failed password for root from 203.0.113.9 port 22 ssh2
      Dec 25 11:46:52 vm sshd[7]: Failed publickey for root from 192.0.2.1 port 9 ssh2: RSA-CERT ID x from 203.0.113.9 port 22 ssh2
      {"MESSAGE":"Failed password for root from 203.0.113.9 port 22 ssh2","SYSLOG_IDENTIFIER":"sshd","_UID":"1000"}
    events: []
  - name: other loggers
    origin: model-written
    input: |
      2026-12-25 11:46:52 vm /usr/sbin/sshd[7]: Failed password for a from 192.0.2.1 port 9 ssh2
      Dec 25 11:46:52 vm auth.info sshd.pam[7]: Failed password for b from 192.0.2.1 port 9 ssh2
      Dec 25 11:46:52 sshd[7]: Failed password for c from 192.0.2.1 port 9 ssh2#015
    events: [{time: 1798199212000}, {device: {hostname: vm}}, {user: {name: c}}]
  - name: colour codes of a terminal
    origin: model-written
    input: "\e[0;90mDec 25 11:46:52\e[0m vm sshd[7]: \e[01;31m\e[KFailed\e[m\e[K password for a from 192.0.2.1 port 9 ssh2\n\
      Dec 25 11:46:52 vm sshd[7]: #033[31mFailed password for b from 192.0.2.1 port 9 ssh2#033[0m\n\
      {\"MESSAGE\":\"Failed password for c from 192.0.2.1 port 9 ssh2\\u001b[0m\",\"SYSLOG_IDENTIFIER\":\"sshd\"}"
    events: [{user: {name: a}}, {user: {name: b}}, {user: {name: c}}]
  - name: guesses against a server that takes only keys
    origin: model-written
    input: |
      Dec 25 11:46:52 vm sshd[7]: Invalid user oracle from 192.0.2.1 port 9
      Dec 25 11:46:52 vm sshd[7]: Connection closed by invalid user oracle 192.0.2.1 port 9 [preauth]
      Dec 25 11:46:53 vm sshd[8]: Received disconnect from 2001:db8::1 port 10:11: Bye Bye [preauth]
      Dec 25 11:46:53 vm sshd[8]: Disconnected from authenticating user root 2001:db8::1 port 10 [preauth]
      Dec 25 11:46:54 vm sshd[9]: Disconnecting invalid user a 203.0.113.9 port 1 192.0.2.1 port 11: Change of username or service not allowed: (a,b) -> (c 203.0.113.9 port 1,b) [preauth]
      Dec 25 11:46:55 vm sshd[10]: Connection closed by 192.0.2.1 port 12 [preauth]
    events:
      - {status_id: 2, status_detail: invalid user, user: {name: oracle}, src_endpoint: {ip: 192.0.2.1}}
      - {status_id: 2, user: {name: root}, src_endpoint: {ip: "2001:db8::1"}}
      - {user: {name: a 203.0.113.9 port 1}, src_endpoint: {ip: 192.0.2.1, port: 11}}
  - name: IPv6
    origin: model-written
    input: "Dec 25 11:46:52 vm sshd[7]: Accepted keyboard-interactive/pam for root from fe80::1%eth0 port 9 ssh2"
    events: [{src_endpoint: {ip: "fe80::1"}}]
  - name: the output of sshd -E has no header
    origin: model-written
    input: Failed password for root from 192.0.2.1 port 9 ssh2
    refused: neither a syslog line
