//! The tables that read other programs' databases, compared with those programs on small systems in folders.

#[path = "../../../crates/io/host/tests/system_tables/system.rs"]
mod system;

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::FileExt;
use std::process::{Command, Stdio};

use host::table::{logins, package_changes, packages, ssh_keys};
use system::{System, ask, cells};

/// Runs a script in the system's folder, which is `$R`, and returns the lines that it prints.
#[track_caller]
fn shell(system: &System, script: &str) -> Vec<String> {
    let root = system.at("/etc").parent().unwrap().to_owned();
    let mut command = Command::new("bash");
    command
        .args(["-ec", &format!("PATH=$PATH:/usr/sbin:/sbin\n{script}")])
        .current_dir(&root);
    let output = command
        .env("R", &root)
        .env("TZ", "UTC")
        .env("LC_ALL", "C")
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{script}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout)
        .unwrap()
        .lines()
        .map(str::to_owned)
        .collect()
}

fn sorted(lines: Vec<String>) -> BTreeSet<String> {
    lines.into_iter().collect()
}

/// The lines of `dpkg --verify` or `rpm --verify` as `path|changes|config`.
fn verified(lines: &[String]) -> BTreeSet<String> {
    let change = |line: &String| {
        let (marks, path) = line.split_at(line.find('/').unwrap());
        let names = [
            ("missing", "missing"),
            ("5", "content"),
            ("L", "link"),
            ("M", "mode"),
            ("U", "user"),
            ("G", "group"),
        ];
        let changes: Vec<_> = names
            .iter()
            .filter(|(mark, _)| marks.contains(mark))
            .map(|(_, name)| *name)
            .collect();
        format!("{path}|[{}]|{}", changes.join(","), marks.ends_with(" c "))
    };
    lines.iter().map(change).collect()
}

#[test]
fn deb_packages_and_changes_agree_with_dpkg() {
    let system = System::new();
    let dpkg = "dpkg --root=$R --log=/dev/null";
    shell(
        &system,
        &format!(
            r#"mkdir -p var/lib/dpkg/{{info,updates}}; touch var/lib/dpkg/status
        build() {{
          mkdir -p build/$1/{{DEBIAN,usr/bin,etc}}; cd build/$1
          printf "Package: $1\nVersion: 1:2-3\nMaintainer: none\nDescription: none\n$2\n" >DEBIAN/control
          for file in $3; do echo $1 >$file; done; echo $1 >etc/$1.conf; echo /etc/$1.conf >DEBIAN/conffiles
          cd $R; dpkg-deb -Znone -b build/$1; {dpkg} -i build/$1.deb
        }}
        build one "Architecture: $(dpkg --print-architecture)\nMulti-Arch: same" 'usr/bin/same usr/bin/edited usr/bin/gone usr/bin/taken usr/bin/moved'
        dpkg-divert --root=$R --package two --rename --add /usr/bin/moved
        build two 'Architecture: all' usr/bin/moved; build heir 'Architecture: all\nReplaces: one' usr/bin/taken
        build removed 'Architecture: all' usr/bin/removed; {dpkg} -r removed"#
        ),
    );
    let listed = shell(
        &system,
        "dpkg-query --root=$R -W -f '${Package}|${Version}|${Architecture}|${Status}\n'",
    );
    assert_eq!(
        sorted(cells(&system.rows(packages::read), "name version arch status")),
        sorted(listed)
    );
    assert_eq!(system.rows(package_changes::read), []);

    shell(
        &system,
        "for file in usr/bin/edited usr/bin/moved.distrib etc/two.conf; do echo eve >$file; done; rm usr/bin/gone",
    );
    let found = sorted(cells(&system.rows(package_changes::read), "path changes config"));
    let mut expected = verified(&shell(&system, &format!("{dpkg} --verify")));
    // dpkg 1.21 misses the change of a diverted file.
    expected.insert("/usr/bin/moved.distrib|[content]|false".to_owned());
    assert_eq!(found, expected);
    assert_eq!(found.len(), 4);
}

const RPM: &str = "rpm --root=$R --dbpath=/var/lib/rpm";

/// Installs two packages, and changes their files in each way. One has a header of many pages and MD5 digests.
fn with_changed_rpms() -> System {
    let system = System::new();
    shell(
        &system,
        &format!(
            r#"build() {{
          printf "Name: $1\nVersion: 2\nRelease: 3\nSummary: none\nLicense: none\nBuildArch: noarch\nAutoReqProv: no\n$2
        %%description\n%%install\nmkdir -p %%{{buildroot}}/opt/$1; cd %%{{buildroot}}/opt/$1\n$3\n%%files\n$4\n" | sed 's/^ *//' >$1.spec
          rpmbuild --quiet --define "_topdir $R/build" --define '__os_install_post %{{nil}}' -bb $1.spec
          {RPM} -i --nodeps build/RPMS/noarch/$1-*.rpm
        }}
        build one 'Epoch: 1' 'for f in same edited gone mode owner conf ghost free; do echo one >$f; done; ln -s same link' \
          '/opt/one/[seml]*\n/opt/one/gone\n/opt/one/owner\n%%config /opt/one/conf\n%%ghost /opt/one/ghost\n%%verify(not md5 size) /opt/one/free'
        build many '%%define _binary_filedigest_algorithm 1' 'for f in $(seq 300); do echo $f >$f; done' /opt/many"#
        ),
    );
    assert_eq!(system.rows(package_changes::read), []);
    shell(
        &system,
        "cd opt/one; for file in edited conf free ../many/300; do echo eve >$file; done
        rm gone; chmod u+s mode; chown 4001:4001 owner; ln -sf edited link",
    );
    system
}

#[track_caller]
fn check_against_rpm(system: &System, rpm: &str) {
    let listed = shell(
        system,
        &format!("{rpm} -qa --qf '%{{NAME}}|%{{EVR}}|%{{ARCH}}|%{{INSTALLTIME}}000\n'"),
    );
    assert_eq!(
        sorted(cells(
            &system.rows(packages::read),
            "name version arch installed_ms"
        )),
        sorted(listed)
    );
    let found = sorted(cells(&system.rows(package_changes::read), "path changes config"));
    assert_eq!(
        found,
        verified(&shell(system, &format!("{rpm} -Va --nodeps --nomtime || true")))
    );
    assert_eq!(found.len(), 7);
}

#[test]
fn rpm_packages_and_changes_agree_with_rpm_in_sqlite_and_berkeley_db() {
    let system = with_changed_rpms();
    check_against_rpm(&system, RPM);
    check_damage_is_survived(&system, "/var/lib/rpm/rpmdb.sqlite");

    // Today's rpm only reads the old format, so Berkeley DB itself writes it.
    shell(
        &system,
        r#"cd var/lib/rpm; sqlite3 rpmdb.sqlite 'select hnum, hex(blob) from Packages' | perl -MDB_File -ne '
          BEGIN { tie %db, "DB_File", "Packages" or die; $db{pack "L", 0} = pack "L", 3 }
          chomp; ($key, $header) = split /[|]/; $db{pack "L", $key} = pack "H*", $header; END { untie %db }'
        rm rpmdb.sqlite*"#,
    );
    check_against_rpm(&system, &format!("{RPM} --define '_db_backend bdb_ro'"));
    check_damage_is_survived(&system, "/var/lib/rpm/Packages");
}

/// Debian's rpm neither reads nor writes SUSE's format, so the same headers are laid out by hand.
#[test]
fn rpm_changes_are_the_same_in_ndb() {
    let system = with_changed_rpms();
    let expected = sorted(cells(&system.rows(package_changes::read), "path changes"));
    shell(
        &system,
        r#"cd var/lib/rpm; sqlite3 rpmdb.sqlite 'select hex(blob) from Packages' | perl -ne '
          chomp; $blob = pack "a4 V3 a* x![16]", "BlbS", $., 1, length() / 2, pack "H*", $_;
          $slots .= pack "a4 V3", "Slot", $., 256 + length($blobs) / 16, length($blob) / 16; $blobs .= $blob;
          END { print pack("a4 V3 x16", "RpmP", 0, 1, 1), $slots, pack("a16", "Slot") x (254 - $.), $blobs }
        ' >Packages.db; rm rpmdb.sqlite*"#,
    );
    assert_eq!(
        sorted(cells(&system.rows(package_changes::read), "path changes")),
        expected
    );
    check_damage_is_survived(&system, "/var/lib/rpm/Packages.db");
}

/// A database that is cut short or has lost a page is a gap. One with wrong bytes must neither crash nor hang the reader.
fn check_damage_is_survived(system: &System, path: &str) {
    let whole = std::fs::read(system.at(path)).unwrap();
    let count = system.rows(packages::read).len();
    system.write(path, &whole[..5000]);
    assert_eq!(
        ask(packages::read, &system.query()).1,
        [format!("{path} malformed")]
    );
    let mut query = system.query();
    query.equals.insert("package_name".to_owned(), vec!["one".into()]);
    for offset in (0..40).chain(100..112) {
        let mut damaged = whole.clone();
        damaged
            .iter_mut()
            .skip(4096 + offset)
            .step_by(4096)
            .for_each(|byte| *byte ^= 0x81);
        system.write(path, damaged);
        ask(package_changes::read, &query);
    }
    let file = std::fs::File::create(system.at(path)).unwrap();
    file.write_all_at(&whole, 0).unwrap();
    query.equals = [("kind".to_owned(), vec!["rpm".into()])].into();
    let with = |at: usize, bytes: &[u8]| {
        file.write_all_at(bytes, at as u64).unwrap();
        let answer = ask(packages::read, &query);
        file.write_all_at(&whole[at..at + bytes.len()], at as u64)
            .unwrap();
        answer
    };
    for (number, page) in whole.chunks(4096).enumerate() {
        let start = number * 4096;
        let (rows, gaps) = with(start, &vec![0; page.len()]);
        assert!(rows.len() == count || !gaps.is_empty(), "page {number} of {path}");
        // The structure is at the ends of a page.
        let is_structure = |at: &usize| *at < 32 || (number < 3 && (*at < 128 || at + 64 >= page.len()));
        for at in (0..page.len()).filter(is_structure) {
            with(start + at, &[if page[at] == 0 { 0xff } else { 0 }]);
        }
    }
}

#[test]
fn logins_agree_with_last() {
    let system = System::new();
    shell(
        &system,
        r#"mkdir -p var/log; cd var/log
        record() { printf '[%d] [%05d] [    ] [%s] [%s] [%s] [0.0.0.0] [2024-01-01T%s:00,000000+00:00]\n' "$@"; }
        { record 2 0 reboot '~' 6.1 01:00; record 7 11 ann pts/0 192.0.2.1 02:00; record 7 12 bob pts/1 2001:db8::1 03:00
          record 8 11 ' ' pts/0 ' ' 04:00; record 1 0 shutdown '~' 6.1 05:00; record 2 0 reboot '~' 6.1 06:00
          record 7 13 ann tty1 ' ' 07:00; record 2 0 reboot '~' 6.1 08:00; } | utmpdump -r >wtmp
        record 6 14 eve ssh:notty 192.0.2.9 09:00 | utmpdump -r >btmp"#,
    );
    let rows = system.rows(logins::read);
    let clock = |seconds: i64| format!("2024-01-01T{:02}:00:00+00:00", seconds / 3600 % 24);
    let lines = rows.iter().filter(|row| row.kind == "login").map(|row| {
        let end = match row.ended_by {
            Some("logout") => clock(row.ended_ms.unwrap() / 1000),
            other => other.unwrap().replace("shutdown", "down"),
        };
        format!(
            "{} {} {} {} - {end}",
            row.user,
            row.tty,
            row.remote_host,
            clock(row.time)
        )
        .replace("  ", " ")
    });
    let last =
        "last -w --time-format iso -f var/log/wtmp | grep -E '^(ann|bob)' | sed 's/ *(.*//' | tr -s ' '";
    assert_eq!(lines.collect::<Vec<_>>(), shell(&system, last));
    assert_eq!(
        cells(&rows, "kind").join(" "),
        "boot login boot login login boot failed"
    );
    assert_eq!(cells(&rows[6..], "user remote_host"), ["eve|192.0.2.9"]);

    shell(&system, "cd var/log; gzip <wtmp >wtmp.1.gz; : >wtmp");
    assert_eq!(
        cells(&system.rows(logins::read), "user time ended_ms"),
        cells(&rows, "user time ended_ms")
    );
}

#[test]
fn logins_of_wtmpdb_agree_with_sqlite_while_it_writes() {
    let system = System::new();
    let mut sqlite = Command::new("sqlite3");
    sqlite
        .arg(system.at("/var/log/wtmp.db"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped());
    let mut sqlite = sqlite.spawn().unwrap();
    let script = "pragma page_size = 512; pragma journal_mode = wal; pragma cache_size = 1;
        create table wtmp(ID integer primary key, Type integer, User text not null, Login integer, Logout integer,
          TTY text, RemoteHost text, Service text) strict;
        insert into wtmp select value, 3, 'u' || value, value * 1000000000, nullif(value % 2, 0) * 1000, 'pts/0',
          substr(hex(zeroblob(999)), 1, value), 'sshd' from generate_series(1, 900);
        pragma wal_checkpoint(restart); delete from wtmp where ID % 7 = 0;
        begin; update wtmp set User = 'not committed'; select 'ready';\n";
    sqlite
        .stdin
        .as_mut()
        .unwrap()
        .write_all(script.as_bytes())
        .unwrap();
    let mut answers = BufReader::new(sqlite.stdout.take().unwrap()).lines();
    assert!(answers.any(|line| line.unwrap() == "ready"));

    let select =
        "select User, Login / 1000000, Logout / 1000, RemoteHost, Service from wtmp order by ID desc";
    let expected = shell(&system, &format!("sqlite3 var/log/wtmp.db '{select}'"));
    assert_eq!(expected.len(), 772);
    assert_eq!(
        cells(
            &system.rows(logins::read),
            "user time ended_ms remote_host service"
        ),
        expected
    );
    drop(sqlite.stdin.take());
    sqlite.wait().unwrap();
}

#[test]
fn ssh_keys_agree_with_ssh_keygen() {
    let system = System::new();
    let expected = shell(
        &system,
        r#"mkdir -p root/.ssh; cd root/.ssh
        for type in ed25519 ecdsa 'rsa -b 1024'; do
          rm -f key; ssh-keygen -q -t $type -N '' -C note -f key; cat key.pub; echo "from=\"a b\",no-pty $(cat key.pub)"
        done >authorized_keys
        ssh-keygen -l -f authorized_keys | awk '{print $2 "|" $3}'"#,
    );
    assert_eq!(expected.len(), 6);
    assert_eq!(
        cells(&system.rows(ssh_keys::read), "fingerprint comment"),
        expected
    );
}
