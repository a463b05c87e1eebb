use host::table::{accounts, logins, ssh_keys};

use crate::system::{System, ask, cells};

const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

#[test]
fn accounts_have_users_groups_and_rules_and_no_hash() {
    let system = System::new();
    let passwd = "root:x:0:0::/root:/bin/sh\n toor:$1$HASH:0:0::/:/bin/sh\nann:x:7:0\nbob::8:0:::\nbroken\n";
    system.write("/etc/passwd", passwd);
    system.write("/etc/group", "root:$1$HASH:0:\nsudo:x:27:ann,bob\n");
    system.write(
        "/etc/shadow",
        "root:!$6$HASH:19000::::::\nann:$y$HASH:1:::::20000:\n",
    );
    system.write("/etc/nsswitch.conf", "passwd: files [NOTFOUND=continue] sss\n");
    system.write(
        "/etc/sudoers",
        "# no\nDefaults env_reset\n%sudo ALL=(ALL) \\\n ALL\n#includedir sudoers.d\n@include /gone\n",
    );
    system.write(
        "/etc/sudoers.d/a",
        "#7 ALL=NOPASSWD: ALL\nbob ALL=/bin/ls\n@include /etc/sudoers\n",
    );
    system.write("/etc/sudoers.d/a.old", "eve ALL=ALL\n");
    let (rows, gaps) = ask(accounts::read, &system.query());
    let expected = [
        "user|root|root|0|[]|locked||",
        "user|toor|root|0|[]|active||",
        "user|ann|root|7|[sudo]|active|20000|",
        "user|bob|root|8|[sudo]|empty||",
        "group||root|||||",
        "group||sudo|||||",
        "sudo|||||||env_reset",
        "sudo||sudo|||||ALL=(ALL) ALL",
        "sudo|||7||||ALL=NOPASSWD: ALL",
        "sudo|bob||||||ALL=/bin/ls",
    ];
    assert_eq!(
        cells(
            &rows,
            "kind username groupname uid groups password_status expire rule_details"
        ),
        expected
    );
    assert_eq!(
        gaps,
        [
            "/etc/nsswitch.conf directory_service",
            "/etc/passwd malformed",
            "/gone not_found"
        ]
    );
    assert!(!format!("{rows:?}").contains("HASH"));
}

#[test]
fn accounts_have_each_sudo_rule_as_sudo_reads_it() {
    let system = System::new();
    let rules = r#"ann , "bob" ALL=/a # c \
%domain\ users ALL=/b
#-1 ALL=/c
@include /one\ file
@include sudoers.%h
"#;
    system.write("/etc/sudoers", rules);
    system.write("/one file", "ann ALL=/d\n");
    system.write("/etc/sudoers.web", "ann ALL=/e\n");
    let mut rows = system.rows(accounts::read);
    rows.retain(|row| row.kind == "sudo");
    let expected = [
        "ann||ALL=/a # c \\",
        "bob||ALL=/a # c \\",
        "|domain users|ALL=/b",
        "||ALL=/c",
        "ann||ALL=/d",
        "ann||ALL=/e",
    ];
    assert_eq!(cells(&rows, "username groupname rule_details"), expected);
}

#[test]
fn accounts_have_each_sudo_rule_that_reaches_an_account() {
    let system = System::new();
    system.write("/etc/group", "ann:x:4001:\nsudo:x:27:bob\n");
    system.write(
        "/etc/sudo.conf",
        "Plugin sudoers_policy sudoers.so sudoers_file=/rules",
    );
    system.write(
        "/rules",
        "OPS ALL=/a\nUser_Alias OPS = DEV, carl:DEV=ann, OPS\n%ann ALL=/b\n%#27 ALL=/c\n#4001 ALL=/d\nALL, ! DEV ALL=/e\n",
    );
    let mut query = system.query();
    query.equals.insert("kind".into(), vec!["sudo".into()]);
    let all = ["ann|", "carl|", "|", "|[ann]", "|[bob]", "|", "ALL|"];
    assert_eq!(cells(&ask(accounts::read, &query).0, "username members"), all);
    for (user, expected) in [("ann", "ALL=/a ALL=/b ALL=/d"), ("bob", "ALL=/c ALL=/e")] {
        query.equals.insert("username".into(), vec![user.into()]);
        let (rows, gaps) = ask(accounts::read, &query);
        assert_eq!(
            (&*cells(&rows, "rule_details").join(" "), gaps.len()),
            (expected, 0)
        );
    }
    for line in ["sudoers : files [NOTFOUND=return]ldap", "group: files winbind"] {
        system.write("/etc/nsswitch.conf", line);
        assert_eq!(
            ask(accounts::read, &query).1,
            ["/etc/nsswitch.conf directory_service"]
        );
    }
}

#[test]
fn ssh_keys_of_a_directory_are_found_where_the_host_keeps_them() {
    let system = System::new();
    system.write("/etc/nsswitch.conf", "passwd: files sss");
    system.write("/etc/ssh/sshd_config", "AuthorizedKeysFile /keys/%u.pub");
    let settings = system.at("/etc/sssd/sssd.conf");
    assert_eq!(system.rows(ssh_keys::read), []);

    std::fs::write(settings, "[nss]\nfallback_homedir = /srv/people/%d/%u").unwrap();
    system.write("/home/corp.example/dave/.ssh/authorized_keys", KEY);
    system.write("/srv/people/corp/fay/.ssh/authorized_keys", KEY);
    system.write("/keys/erin.pub", KEY);
    system.write("/keys/ann.pub", KEY);
    let (rows, gaps) = ask(ssh_keys::read, &system.query());
    assert_eq!(cells(&rows, "user"), ["erin", "ann", "dave", "fay"]);
    assert_eq!(rows[0].uid, None);
    assert_eq!(gaps, ["/etc/nsswitch.conf directory_service"]);
}

#[test]
fn ssh_keys_are_found_however_they_are_written() {
    let system = System::new();
    system.write("/etc/ssh/sshd_config", "=Authorized\"KeysFile\" '.a b' .c\\ d\n");
    system.write("/root/.a b", KEY.replace("C3", "C\x0b3"));
    system.write("/root/.c d", format!("{KEY}\0x"));
    assert_eq!(
        cells(&system.rows(ssh_keys::read), "path"),
        ["/root/.a b", "/root/.c d"]
    );
}

#[test]
fn ssh_keys_are_found_wherever_sshd_looks() {
    let system = System::new();
    system.write(
        "/etc/ssh/sshd_config",
        "Include sshd_config.d/*.conf\nTrustedUserCAKeys /etc/ssh/ca\n",
    );
    let included = "Match User ann\n authorizedkeysfile=\"/keys/%u %U\" %h/.k\nAuthorizedKeysCommand /x\n";
    system.write("/etc/ssh/sshd_config.d/a.conf", included);
    system.write("/etc/ssh/ca", KEY);
    system.write(
        "/keys/ann 4001",
        format!("# no\ncommand=\"a \\\" b\",no-pty {KEY} my key\r\nbroken\n"),
    );
    system.write("/home/ann/.k", KEY);
    system.write("/root/.ssh/authorized_keys2", KEY);
    system.write("/home/of-ldap/.ssh/authorized_keys", KEY);
    let (rows, gaps) = ask(ssh_keys::read, &system.query());
    let expected = [
        "authority||/etc/ssh/ca|1||",
        "key|root|/root/.ssh/authorized_keys2|1||",
        "key|ann|/home/ann/.k|1||",
        "key|ann|/keys/ann 4001|2|command=\"a \\\" b\",no-pty|my key",
        "key|of-ldap|/home/of-ldap/.ssh/authorized_keys|1||",
    ];
    assert_eq!(cells(&rows, "kind user path line options comment"), expected);
    assert_eq!(
        gaps,
        [
            "/etc/ssh/sshd_config.d/a.conf command_not_run",
            "/keys/ann 4001 malformed"
        ]
    );
}

#[test]
fn logins_of_logind_are_current_and_damaged_histories_are_gaps() {
    let system = System::new();
    let session = "USER=ann\nREMOTE_HOST=192.0.2.1\nSERVICE=sshd\nLEADER=9\nREALTIME=5000000\nCLASS=user\n";
    system.write("/run/systemd/sessions/3", session);
    system.write(
        "/run/systemd/sessions/4",
        session.replace("CLASS=user", "CLASS=manager"),
    );
    system.write("/var/log/wtmp", [0; 1000]);
    system.write("/var/log/wtmp.db", "no database");
    system.write("/var/log/wtmp.1.xz", "");
    let (rows, gaps) = ask(logins::read, &system.query());
    assert_eq!(
        cells(&rows, "kind user remote_host service pid time"),
        ["current|ann|192.0.2.1|sshd|9|5"]
    );
    let expected = [
        "/var/log/wtmp erased_records",
        "/var/log/wtmp malformed",
        "/var/log/wtmp.1.xz unsupported",
        "/var/log/wtmp.db malformed",
    ];
    assert_eq!(gaps, expected);
}
