//! The ordinary life of a small company.

use std::net::IpAddr;

use crate::actor::{Actor, CACHE, SHOP, Service, WIKI};
use crate::world::Party::{Automation, Colleague, Customer, Framed, Scanner};
use crate::world::*;

pub const ADMINS: [&str; 3] = ["alice", "carol", PASSWORD_ADMIN];
/// The only admin without a key.
pub const PASSWORD_ADMIN: &str = "bob";
/// Each host has this key, which opens the account `backup`.
pub const BACKUP_KEY: &str = "/srv/backup/id_ed25519";
pub const SECRETS: &str = "/srv/app/.env";
pub const UPLOAD: &str = "POST /upload.php";
pub const RENDER: &str = "POST /api/render";
const SETTINGS: &str = "/etc/app/app.conf";

/// Harmless work that has never happened before, and so raises alerts.
#[derive(Clone, Copy, Debug)]
pub enum Novelty {
    Hotel,
    NewColleague,
    NewService,
    NewDeployment,
    FirstUpload,
    Upgrade,
    ManualDump,
}

impl Novelty {
    pub const ALL: [Novelty; 7] = [
        Self::Hotel,
        Self::NewColleague,
        Self::NewService,
        Self::NewDeployment,
        Self::FirstUpload,
        Self::Upgrade,
        Self::ManualDump,
    ];
}

pub fn install(world: &mut World) {
    for host in Host::ALL {
        let owner = |user| Actor::new(Automation, host, user, INSTALLED_MS);
        for account in ["alice", "carol", "deploy", "backup"] {
            owner(account).authorize(world, account, account);
        }
        owner("backup").write(world, BACKUP_KEY, Content::PrivateKey("backup"));
        owner("deploy").write(world, SECRETS, Content::Secret);
        let mut root = owner("root");
        root.act(world, Action::Execute("/sbin/init".to_owned()))
            .stay(world);
        root.write(world, "/etc/shadow", Content::Secret);
        root.write(world, "/etc/passwd", Content::Data)
            .write(world, SETTINGS, Content::Data);
        let script = format!(
            "tar cz /srv/app | ssh -i {BACKUP_KEY} backup@{}",
            backup_target(host).name()
        );
        root.write(world, "/usr/local/bin/backup", Content::Script(script));
        root.start_unit(world, "ssh.service", "/usr/sbin/sshd -D")
            .stay(world);
        root.start_unit(world, "cron.service", "/usr/sbin/cron -f")
            .stay(world);
    }
    for service in [SHOP, WIKI, CACHE] {
        let mut daemon = Actor::in_service(Automation, service, INSTALLED_MS);
        daemon
            .act(world, Action::Execute(service.command.to_owned()))
            .stay(world);
    }
}

/// Fills every day until the trace.
pub fn live(world: &mut World) {
    for midnight_ms in (START_MS..world.now_ms).step_by(DAY as usize) {
        let by_day = |world: &mut World| midnight_ms + world.dice.roll(7 * HOUR..20 * HOUR);
        for host in Host::ALL {
            Actor::new(Automation, host, "root", midnight_ms + 385 * MINUTE)
                .start_job(world, "run-parts --report /etc/cron.daily");
        }
        for host in [Host::Web, Host::App, Host::Db] {
            back_up(world, host, midnight_ms + 2 * HOUR + host as i64 * 10 * MINUTE);
        }
        for admin in ADMINS {
            let (host, time_ms) = (world.dice.pick(&Host::ALL), by_day(world));
            administer(world, admin, host, time_ms);
        }
        for service in [SHOP, SHOP, SHOP, WIKI, WIKI, CACHE] {
            let time_ms = by_day(world);
            serve(world, service, time_ms);
        }
        let (host, time_ms) = (world.dice.pick(&[Host::Web, Host::App]), by_day(world));
        deploy(world, Automation, host, time_ms).exit(world);
        let (host, time_ms) = (world.dice.pick(&Host::ALL), by_day(world));
        scan(world, host, time_ms);
        if world.dice.one_in(3) {
            upgrade(world, host, midnight_ms + 6 * HOUR);
        }
    }
}

/// Adds innocent activity on the host of this event, close to its time, and also on its account.
pub fn crowd(world: &mut World, near: Context) {
    let host = near.host;
    for service in [SHOP, WIKI, CACHE]
        .into_iter()
        .filter(|service| service.host == host)
    {
        for span_ms in [2 * SECOND, MINUTE] {
            let time_ms = near.time_ms + world.dice.roll(-span_ms..span_ms);
            serve(world, service, time_ms);
        }
    }
    let admin = match ADMINS.contains(&near.user) && world.dice.one_in(2) {
        true => near.user,
        false => world.dice.pick(&ADMINS),
    };
    let time_ms = near.time_ms + world.dice.roll(-3 * MINUTE..20 * SECOND);
    match world.dice.roll(0..9) {
        0 => scan(world, host, time_ms),
        1 => _ = upgrade(world, host, time_ms),
        2 => _ = travel(world, admin, host, time_ms),
        3 if matches!(host, Host::Web | Host::App) => {
            deploy(world, Automation, host, time_ms).exit(world);
        }
        // With text logs alone, no record would tell a forged login from a true one.
        4 if world.setup(host).logging != Logging::Text => forge(world, admin, host, time_ms),
        _ => administer(world, admin, host, time_ms),
    }
}

/// An admin looks at a file that somebody else has made.
pub fn inspect(world: &mut World, host: Host, path: &str, time_ms: i64) {
    let admin = world.dice.pick(&ADMINS);
    let mut shell = log_in(world, Colleague, admin, host, OFFICE, time_ms);
    shell.run(world, &format!("ls -l {path}"));
    let program = world.dice.pick(&["cat", "sha256sum", "file", "less"]);
    shell
        .run(world, &format!("sudo {program} {path}"))
        .read(world, path);
    shell.exit(world);
}

/// Returns the alerts that the work could raise.
pub fn innovate(world: &mut World, novelty: Novelty, time_ms: i64) -> Vec<Alert> {
    let (admin, host) = (world.dice.pick(&ADMINS), world.dice.pick(&[Host::Web, Host::App]));
    let at_desk = |world: &mut World, host| log_in(world, Colleague, admin, host, OFFICE, time_ms);
    match novelty {
        Novelty::Hotel => travel(world, admin, host, time_ms),
        Novelty::Upgrade => vec![upgrade(world, host, time_ms)],
        Novelty::FirstUpload => {
            let client = world.new_address();
            upload(world, &mut Actor::in_service(Customer, SHOP, time_ms), client)
        }
        Novelty::NewColleague => {
            let (mut shell, keys) = (at_desk(world, host), in_home("dana", ".ssh/authorized_keys"));
            shell
                .run(world, "sudo /usr/sbin/useradd -m -G sudo dana")
                .add_account(world, "dana");
            let mut editor = shell.run(world, &format!("sudo vi {keys}"));
            editor.authorize(world, "dana", "dana");
            let later_ms = shell.exit(world) + world.dice.roll(MINUTE..2 * HOUR);
            let first = log_in(world, Colleague, "dana", host, OFFICE, later_ms);
            let alerts = vec![editor.alert(Object::File(keys)), first.alert(Object::Account)];
            work(world, first);
            alerts
        }
        Novelty::NewService => {
            let (program, unit) = ("/usr/local/bin/exporter", "/etc/systemd/system/exporter.service");
            let (mut shell, vendor) = (at_desk(world, host), world.new_address());
            let mut curl = shell.run(
                world,
                &format!("sudo curl -Lo {program} https://downloads.example.org/exporter"),
            );
            curl.connect(world, vendor, 443)
                .write(world, program, Content::Program);
            shell
                .run(world, &format!("sudo chmod +x {program}"))
                .write(world, program, Content::Program);
            let mut editor = shell.run(world, &format!("sudo vi {unit}"));
            editor.write(world, unit, Content::Startup(program.to_owned()));
            let mut daemon = shell
                .run(world, "sudo systemctl enable --now exporter")
                .start_unit(world, "exporter.service", program);
            shell.exit(world);
            vec![
                editor.alert(Object::File(unit.to_owned())),
                daemon.stay(world).alert(Object::Process),
            ]
        }
        Novelty::NewDeployment => {
            let (program, table) = ("/srv/app/bin/worker", "/etc/cron.d/app-worker");
            let mut shell = deploy(world, Automation, host, time_ms);
            shell
                .run(world, "make -C /srv/app worker")
                .write(world, program, Content::Program);
            let mut copy = shell.run(world, &format!("sudo cp /srv/app/worker.cron {table}"));
            copy.write(world, table, Content::Startup(program.to_owned()));
            let next_ms = shell.exit(world) + 2 * MINUTE;
            let mut worker = Actor::new(Automation, host, "deploy", next_ms).start_job(world, program);
            worker.stay(world).connect(world, Host::Db.address(), 5432);
            vec![
                copy.alert(Object::File(table.to_owned())),
                worker.alert(Object::Process),
            ]
        }
        Novelty::ManualDump => {
            let (mut shell, path) = (at_desk(world, Host::Db), "/var/backups/before-migration.sql");
            let mut dump = shell.run(world, &format!("sudo pg_dump -f {path} shop"));
            dump.write(world, path, Content::Data);
            let alerts = vec![
                dump.alert(Object::File(path.to_owned())),
                shell.alert(Object::Account),
            ];
            work(world, shell);
            alerts
        }
    }
}

/// Logs in with an admin's own credential, sometimes after a typing error.
pub fn log_in(
    world: &mut World,
    party: Party,
    admin: &'static str,
    host: Host,
    from: IpAddr,
    time_ms: i64,
) -> Actor {
    let mut client = Actor::new(party, host, admin, time_ms);
    if admin == PASSWORD_ADMIN {
        for _ in 0..world.dice.pick(&[0, 0, 0, 1, 2]) {
            client.fail_login(world, from);
        }
    }
    client.log_in(world, from, (admin != PASSWORD_ADMIN).then_some(admin), true)
}

/// The build server, which is not a host of the fleet, deploys. Returns its open session.
pub fn deploy(world: &mut World, party: Party, host: Host, time_ms: i64) -> Actor {
    let mut shell =
        Actor::new(party, host, "deploy", time_ms).log_in(world, [10, 0, 9, 9].into(), Some("deploy"), false);
    let path = format!("/srv/app/src/part{}.js", world.dice.roll(0..30));
    shell
        .run(world, "git -C /srv/app pull")
        .write(world, &path, Content::Data);
    shell
        .run(world, "sudo systemctl start migrate")
        .start_unit(world, "migrate.service", "/srv/app/bin/migrate")
        .read(world, SECRETS);
    shell
        .run(world, "npm ci")
        .connect(world, [198, 51, 100, 200].into(), 443);
    shell
}

fn administer(world: &mut World, admin: &'static str, host: Host, time_ms: i64) {
    let home = [203, 0, 113, admin.as_bytes()[0]].into();
    let from = world.dice.pick(&[OFFICE, OFFICE, home]);
    if host != Host::Ops && admin != PASSWORD_ADMIN && world.dice.one_in(4) {
        let mut outer = log_in(world, Colleague, admin, Host::Ops, from, time_ms);
        let inner = outer.ssh(world, "", host, admin, admin);
        outer.by.time_ms = work(world, inner);
        outer.exit(world);
    } else {
        let shell = log_in(world, Colleague, admin, host, from, time_ms);
        work(world, shell);
    }
}

fn travel(world: &mut World, admin: &'static str, host: Host, time_ms: i64) -> Vec<Alert> {
    let hotel = world.new_address();
    let shell = log_in(world, Colleague, admin, host, hotel, time_ms);
    let alerts = vec![shell.alert(Object::Address(hotel)), shell.alert(Object::Account)];
    work(world, shell);
    alerts
}

/// Does an admin's routine, and logs out. Returns the time.
fn work(world: &mut World, mut shell: Actor) -> i64 {
    const ROUTINE: [&str; 10] = [
        "df -h",
        "id",
        "uname -a",
        "cd /srv/app",
        "ps aux | grep app",
        "sl",
        "sudo ss -tlnp",
        "sudo journalctl -n 50",
        "sudo apt update",
        "curl -s http://localhost/health",
    ];
    for _ in 0..world.dice.roll(2..6) {
        match world.dice.roll(0..12) {
            0 | 1 => {
                let line = world.dice.pick(&["sudo -i", "sudo -i", "su -"]);
                let mut root = shell.run(world, line);
                root.run(world, "du -sh /var/log");
                root.by.time_ms += world.dice.roll(0..10 * MINUTE);
                root.run(world, &format!("vi {SETTINGS}"))
                    .write(world, SETTINGS, Content::Data);
                shell.by.time_ms = root.exit(world);
            }
            2 => {
                let path = format!("/tmp/report-{}.txt", world.dice.roll(0..100_000));
                shell
                    .run(world, &format!("ps aux > {path}"))
                    .write(world, &path, Content::Data);
            }
            3 => {
                shell
                    .run(world, &format!("sudo grep DB_HOST {SECRETS}"))
                    .read(world, SECRETS);
            }
            _ => {
                let line = world.dice.pick(&ROUTINE);
                shell.run(world, line);
            }
        }
    }
    shell.by.time_ms += world.dice.pick(&[0, 0, 10 * MINUTE, 3 * HOUR]);
    shell.exit(world)
}

fn backup_target(host: Host) -> Host {
    if host == Host::Db { Host::Ops } else { Host::Db }
}

fn back_up(world: &mut World, host: Host, time_ms: i64) {
    let mut job = Actor::new(Automation, host, "backup", time_ms).start_job(world, "/usr/local/bin/backup");
    job.run(world, "tar cz /srv/app").read(world, SECRETS);
    job.read(world, BACKUP_KEY);
    let mut remote = job.ssh(
        world,
        &format!("-i {BACKUP_KEY} "),
        backup_target(host),
        "backup",
        "backup",
    );
    let path = format!("/var/backups/{}-{}.tgz", host.name(), time_ms / DAY);
    remote
        .run(world, &format!("cat > {path}"))
        .write(world, &path, Content::Data);
    remote.exit(world);
}

fn upgrade(world: &mut World, host: Host, time_ms: i64) -> Alert {
    let package = world.dice.pick(&["curl", "openssl", "rsync", "git", "sudo"]);
    let timer = Actor::new(Automation, host, "root", time_ms);
    let mut dpkg = timer
        .start_unit(world, "apt-daily-upgrade.service", "unattended-upgrade")
        .run(
            world,
            &format!("dpkg --install /var/cache/apt/archives/{package}.deb"),
        );
    let path = resolve(package);
    dpkg.act(world, Action::Upgrade(package))
        .act(world, Action::Delete(path.clone()));
    dpkg.write(world, &path, Content::Program)
        .alert(Object::File(path))
}

/// One visit of a regular or a first-time customer.
fn serve(world: &mut World, service: Service, time_ms: i64) {
    let mut server = Actor::in_service(Customer, service, time_ms);
    if service.unit == CACHE.unit {
        server
            .write(world, "/var/lib/redis/dump.rdb", Content::Data)
            .act(world, Action::Print("DB saved on disk"));
        return;
    }
    let client = match world.dice.roll(0..12) {
        0 => OFFICE,
        1..5 => world.new_address(),
        regular => [198, 51, 100, regular as u8].into(),
    };
    for _ in 0..world.dice.roll(1..5) {
        match (world.dice.one_in(4), service.host) {
            (true, Host::Web) => _ = upload(world, &mut server, client),
            (true, _) => {
                let status = world.dice.pick(&[200, 200, 200, 500]);
                server.request(world, client, RENDER, status);
                server.run(world, "pandoc -t html");
            }
            (false, _) => {
                let line = world
                    .dice
                    .pick(&["GET /", "GET /search?q=lamp", "POST /login", "GET /help"]);
                server.request(world, client, line, 200);
            }
        }
        server.by.time_ms += world.dice.roll(300..20 * SECOND);
    }
}

fn upload(world: &mut World, server: &mut Actor, client: IpAddr) -> Vec<Alert> {
    let page = format!("/uploads/photo{}.jpg", world.dice.roll(0..1_000_000));
    let path = format!("/var/www/shop{page}");
    server.request(world, client, UPLOAD, 200);
    server.write(world, &path, Content::Data);
    let alerts = vec![
        server.alert(Object::File(path.clone())),
        server.alert(Object::Address(client)),
    ];
    server.run(world, &format!("identify {path}"));
    server.request(world, client, &format!("GET {page}"), 200);
    alerts
}

fn scan(world: &mut World, host: Host, time_ms: i64) {
    let (from, account) = (
        world.new_address(),
        world.dice.pick(&["root", "deploy", PASSWORD_ADMIN]),
    );
    let mut scanner = Actor::new(Scanner, host, account, time_ms);
    for _ in 0..world.dice.pick(&[1, 3, 6, 40]) {
        scanner.fail_login(world, from);
    }
    if matches!(host, Host::Web | Host::App) {
        for (line, status) in [
            ("GET /.env", 404),
            ("POST /shell.php", 404),
            ("GET /?cmd=;id", 200),
        ] {
            scanner.request(world, from, line, status);
        }
    }
}

/// An unprivileged account writes the lines of a login that never happened.
fn forge(world: &mut World, admin: &'static str, host: Host, time_ms: i64) {
    let from = world.new_address();
    let mut named = Actor::new(Framed, host, "nobody", time_ms).spawn(world, "logger -p auth.info -t sshd");
    (named.by.user, named.by.session) = (admin, Some(world.new_number(&named.by)));
    named.act(
        world,
        Action::Login {
            from,
            key: None,
            has_terminal: false,
        },
    );
    named.act(world, Action::Sudo("/usr/bin/cat /etc/shadow".to_owned()));
    world.exits.insert((host, named.by.pid), time_ms + 5 * MINUTE);
}
