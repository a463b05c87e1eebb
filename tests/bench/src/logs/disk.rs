//! Writes four weeks of logs of a busy web server, with one intrusion.
//!
//! The access log rotates daily and the logs of syslog weekly. All but the two newest files of each are compressed. The
//! journal repeats the messages of the last week, and the audit log has the last four days.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context as _, ensure};
use jiff::Timestamp;

pub const HOST: &str = "10.20.0.5";
pub const INTRUDER: &str = "203.0.113.66";
pub const JOURNAL: &str = "var/log/journal";
/// What the story must tell: a step from the access log, one from the auth log, and one from the audit log.
pub const STEPS: [&str; 3] = ["/upload.php", "cat /etc/shadow", "/tmp/.x"];

const DAY_S: i64 = 86_400;
const DAYS: i64 = 28;
/// The day of the intrusion, counted backwards, and its second.
const INTRUSION: (i64, i64) = (2, 40_000);
const BROWSERS: [&str; 3] = [
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36",
    "Mozilla/5.0 (X11; Linux x86_64; rv:133.0) Gecko/20100101 Firefox/133.0",
    "okhttp/4.12.0",
];

pub struct Written {
    pub texts: Vec<PathBuf>,
    /// Before compression.
    pub text_bytes: usize,
    pub journal_bytes: u64,
}

/// The time, the program, the process and the text of a message.
type Message = (i64, &'static str, u64, String);

struct Day {
    start_s: i64,
    megabytes: usize,
    intrusion_s: Option<i64>,
}

pub fn write(root: &Path, megabytes: usize) -> anyhow::Result<Written> {
    for folder in ["etc", "var/log/nginx", "var/log/audit", JOURNAL] {
        fs::create_dir_all(root.join(folder))?;
    }
    fs::write(
        root.join("etc/passwd"),
        "root:x:0:0::/root:/bin/sh\ndeploy:x:1000:1000::/home/deploy:/bin/sh\n",
    )?;
    let (now_s, mut texts, mut text_bytes) = (Timestamp::now().as_second(), Vec::new(), 0);
    for age in (0..DAYS).rev() {
        let start_s = now_s - (age + 1) * DAY_S;
        let written = UNIX_EPOCH + Duration::from_secs((start_s + DAY_S).unsigned_abs());
        let day = Day {
            start_s,
            megabytes,
            intrusion_s: (age == INTRUSION.0).then_some(start_s + INTRUSION.1),
        };
        let mut append = |name: &str, days_in_file: i64, text: String| {
            let rotation = age / days_in_file;
            let suffix = if rotation == 0 {
                String::new()
            } else {
                format!(".{rotation}")
            };
            let mut path = root.join(format!("var/log/{name}{suffix}"));
            let mut file = File::options().create(true).append(true).open(&path)?;
            file.write_all(text.as_bytes())?;
            file.set_modified(written)?;
            text_bytes += text.len();
            if age % days_in_file == 0 {
                if rotation > 1 && !name.starts_with("audit") {
                    ensure!(Command::new("gzip").arg(&path).status()?.success(), "gzip failed");
                    path.as_mut_os_string().push(".gz");
                }
                texts.push(path);
            }
            Ok(())
        };
        let (auth, system) = (day.auth(), day.system());
        append("nginx/access.log", 1, day.requests())?;
        append("auth.log", 7, auth.iter().map(syslog_line).collect())?;
        append("syslog", 7, system.iter().map(syslog_line).collect())?;
        if age < 4 {
            append("audit/audit.log", 1, day.executions())?;
        }
        if age < 7 {
            let path = root.join(JOURNAL).join(format!("day-{age}.journal"));
            write_journal(&path, [auth, system].concat())?;
            File::open(path)?.set_modified(written)?;
        }
    }
    let sizes = fs::read_dir(root.join(JOURNAL))?.map(|entry| Ok(entry?.metadata()?.len()));
    Ok(Written {
        texts,
        text_bytes,
        journal_bytes: sizes.sum::<anyhow::Result<_>>()?,
    })
}

impl Day {
    /// Evenly spread times, each with a random number. `count` is that of a day of a disk with 1,000 megabytes.
    fn moments(&self, count: usize) -> impl Iterator<Item = (i64, u64)> {
        let (count, mut random) = ((count * self.megabytes / 1_000) as i64, DefaultHasher::new());
        (0..count).map(move |number| {
            (self.start_s, count).hash(&mut random);
            (self.start_s + number * DAY_S / count, random.finish())
        })
    }

    fn requests(&self) -> String {
        let usual = self.moments(100_000).map(|(at, random)| {
            let page = ["products", "static/img", "api/v2/cart", "search"][(random >> 20) as usize % 4];
            // One in twenty is a health check from the host itself, whose address a trace searches for.
            match random % 20 {
                0 => (at, random, HOST.to_owned(), "GET /health".to_owned()),
                _ => (
                    at,
                    random,
                    stranger(random),
                    format!("GET /{page}/{}?v={:x}", random % 9_973, random >> 40),
                ),
            }
        });
        let odd = ["GET /.env", "POST /upload.php", "GET /uploads/a.php?cmd=id"]
            .into_iter()
            .zip(-900..);
        let odd = odd.filter_map(|(request, early_s)| {
            Some((
                self.intrusion_s? + early_s,
                0,
                INTRUDER.to_owned(),
                request.to_owned(),
            ))
        });
        let lines = sorted(usual.chain(odd)).into_iter().map(|(at, random, client, request)| {
            let (time, browser) = (time(at).strftime("%d/%b/%Y:%H:%M:%S +0000"), BROWSERS[random as usize % 3]);
            format!("{client} - - [{time}] \"{request} HTTP/1.1\" 200 {} \"https://shop.example/\" \"{browser}\"\n", random % 50_021)
        });
        lines.collect()
    }

    fn auth(&self) -> Vec<Message> {
        let guesses = self.moments(4_000).flat_map(|(at, random)| {
            let (from, pid) = (
                format!("{} port {}", stranger(random), random % 60_013),
                random >> 44,
            );
            [
                format!("Invalid user test{} from {from}", random % 97),
                format!(
                    "Failed password for invalid user test{} from {from} ssh2",
                    random % 97
                ),
                format!("Received disconnect from {from}:11: Bye Bye [preauth]"),
            ]
            .map(|text| (at, "sshd", pid, text))
        });
        let usual = self
            .moments(100)
            .flat_map(|(at, _)| visit(at, "publickey", "10.20.0.9", "systemctl reload shop"));
        let odd = self
            .intrusion_s
            .into_iter()
            .flat_map(|at| visit(at, "password", INTRUDER, STEPS[1]));
        sorted(guesses.chain(usual).chain(odd))
    }

    fn system(&self) -> Vec<Message> {
        let messages = self.moments(42_000).map(|(at, random)| match random % 100 {
            0..4 => (
                at,
                "CRON",
                random >> 44,
                format!("(root) CMD (/usr/local/bin/task-{} --quiet)", random % 7),
            ),
            4 => (
                at,
                "systemd",
                1,
                format!("Finished timed-{}.service - A timed task.", random % 7),
            ),
            5..20 => (
                at,
                "kernel",
                0,
                format!(
                    "[UFW BLOCK] IN=eth0 OUT= SRC={} DST={HOST} LEN=40 TTL=243 PROTO=TCP DPT={} SYN",
                    stranger(random),
                    random % 60_013
                ),
            ),
            _ => (
                at,
                "shop",
                812,
                format!(
                    "level=info request={random:016x} order={} took={}ms message=\"the order was updated\"",
                    random >> 44,
                    random % 907
                ),
            ),
        });
        messages.collect()
    }

    fn executions(&self) -> String {
        let usual = self
            .moments(9_000)
            .map(|(at, random)| (at, random >> 44, i64::from(u32::MAX), "/usr/bin/convert"));
        let odd = self
            .intrusion_s
            .map(|at| (at + 60, 77, session_number(at), STEPS[2]));
        let calls = sorted(usual.chain(odd)).into_iter().map(|(at, pid, session, program)| {
            let stamp = format!("msg=audit({at}.000:{pid}):");
            let file = "inode=1311 dev=fe:00 mode=0100755 ouid=0 ogid=0 rdev=00:00 nametype=NORMAL cap_fp=0 cap_fi=0 cap_fe=0";
            format!(
                "type=SYSCALL {stamp} arch=c000003e syscall=59 success=yes exit=0 a0=55d0c8 a1=55d0d8 a2=55d0e8 a3=8 items=2 \
                 ppid=812 pid={pid} auid=1000 uid=1000 gid=1000 euid=1000 suid=1000 fsuid=1000 egid=1000 sgid=1000 fsgid=1000 \
                 tty=(none) ses={session} comm=\"a\" exe=\"{program}\" key=\"cordon-trace\"\n\
                 type=EXECVE {stamp} argc=2 a0=\"{program}\" a1=\"{pid}.png\"\n\
                 type=CWD {stamp} cwd=\"/srv/shop\"\n\
                 type=PATH {stamp} item=0 name=\"{program}\" {file}\n\
                 type=PATH {stamp} item=1 name=\"/lib64/ld-linux-x86-64.so.2\" {file}\n\
                 type=PROCTITLE {stamp} proctitle={}\n",
                hex::encode_upper(program)
            )
        });
        calls.collect()
    }
}

/// A login that runs one command with sudo.
fn visit(at: i64, method: &str, from: &str, command: &str) -> [Message; 4] {
    let pid = session_number(at).unsigned_abs();
    [
        (
            at,
            "sshd",
            pid,
            format!("Accepted {method} for deploy from {from} port 50022 ssh2"),
        ),
        (
            at,
            "systemd-logind",
            500,
            format!("New session {} of user deploy.", session_number(at)),
        ),
        (
            at + 20,
            "sudo",
            pid + 1,
            format!("deploy : PWD=/ ; USER=root ; COMMAND=/usr/bin/{command}"),
        ),
        (
            at + 120,
            "sshd",
            pid,
            "pam_unix(sshd:session): session closed for user deploy".to_owned(),
        ),
    ]
}

fn session_number(login_s: i64) -> i64 {
    login_s % 4_000_000
}

/// An address of the range for benchmarks.
fn stranger(random: u64) -> String {
    format!("198.18.{}.{}", (random >> 8) % 64, (random >> 32) % 256)
}

fn time(seconds: i64) -> Timestamp {
    Timestamp::from_second(seconds).expect("a time of the last weeks")
}

fn sorted<T: Ord>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut all = Vec::from_iter(items);
    all.sort();
    all
}

fn syslog_line((at, program, pid, text): &Message) -> String {
    format!("{:.6} web {program}[{pid}]: {text}\n", time(*at))
}

fn write_journal(path: &Path, mut messages: Vec<Message>) -> anyhow::Result<()> {
    messages.sort();
    let mut writer = Command::new("/usr/lib/systemd/systemd-journal-remote");
    writer
        .env("SYSTEMD_LOG_LEVEL", "warning")
        .arg("--output")
        .arg(path)
        .arg("-");
    let mut writer = writer
        .stdin(Stdio::piped())
        .spawn()
        .context("cannot start systemd-journal-remote: install it")?;
    let mut export = BufWriter::new(writer.stdin.take().expect("it is piped"));
    let id = "1".repeat(32);
    for (at, program, pid, text) in messages {
        // sudo has no unit of its own. It runs in that of its caller.
        let unit = if program == "sudo" { "sshd" } else { program };
        writeln!(
            export,
            "__REALTIME_TIMESTAMP={at}000000\n__MONOTONIC_TIMESTAMP={at}000000\n_BOOT_ID={id}\n_MACHINE_ID={id}\n\
             _SOURCE_REALTIME_TIMESTAMP={at}000000\n_HOSTNAME=web\n_TRANSPORT=syslog\nPRIORITY=6\nSYSLOG_FACILITY=3\n\
             SYSLOG_IDENTIFIER={program}\n_COMM={program}\n_EXE=/usr/bin/{program}\n_SYSTEMD_UNIT={unit}.service\n\
             _SYSTEMD_SLICE=system.slice\n_PID={pid}\n_UID=0\n_GID=0\nMESSAGE={text}\n"
        )?;
    }
    drop(export.into_inner()?);
    ensure!(writer.wait()?.success(), "systemd-journal-remote failed");
    Ok(())
}
