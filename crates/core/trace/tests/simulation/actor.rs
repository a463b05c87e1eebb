//! How logins, shells, jobs and services work. Intruders and innocent parties act through the same functions.

use std::net::IpAddr;

use crate::world::*;

/// A program that runs since its host was installed.
#[derive(Clone, Copy)]
pub struct Service {
    pub host: Host,
    pub unit: &'static str,
    pub user: &'static str,
    pub command: &'static str,
    pub pid: i32,
}

pub const SHOP: Service = Service {
    host: Host::Web,
    unit: "apache2.service",
    user: "www-data",
    command: "/usr/sbin/apache2 -k start",
    pid: 710,
};
pub const WIKI: Service = Service {
    host: Host::App,
    unit: "wiki.service",
    user: "wiki",
    command: "/usr/bin/node /opt/wiki/server.js",
    pid: 720,
};
/// It has no access log.
pub const CACHE: Service = Service {
    host: Host::App,
    unit: "redis.service",
    user: "redis",
    command: "/usr/bin/redis-server *:6379",
    pid: 730,
};

/// A process with its own clock.
#[derive(Clone)]
pub struct Actor {
    pub by: Context,
    /// The longest pause before a command.
    pub pause_ms_max: i64,
    pub has_terminal: bool,
    pub keeps_history: bool,
    /// The client and the request that bring each command, as for a web shell.
    pub driver: Option<(IpAddr, String)>,
    /// Whether each command gets a shell of its own.
    pub is_service: bool,
    step: Option<String>,
}

impl Actor {
    pub fn new(party: Party, host: Host, user: &'static str, time_ms: i64) -> Actor {
        Actor {
            by: Context {
                party,
                host,
                time_ms,
                user,
                pid: 1,
                parent: 0,
                session: None,
                unit: None,
                cause: None,
            },
            pause_ms_max: 600,
            has_terminal: false,
            keeps_history: false,
            driver: None,
            is_service: false,
            step: None,
        }
    }

    pub fn in_service(party: Party, service: Service, time_ms: i64) -> Actor {
        let mut actor = Actor::new(party, service.host, service.user, time_ms);
        (actor.by.pid, actor.by.parent, actor.by.unit) = (service.pid, 1, Some(service.unit));
        actor.is_service = true;
        actor
    }

    /// A new actor that this one causes, and that is not its child process.
    pub fn cause(&self, host: Host, user: &'static str) -> Actor {
        let mut actor = Actor::new(self.by.party, host, user, self.by.time_ms);
        actor.by.cause = self.by.cause;
        actor
    }

    pub fn act(&mut self, world: &mut World, action: Action) -> &mut Actor {
        self.by.time_ms += world.dice.roll(2..25);
        world.events.push(TrueEvent {
            by: self.by,
            action,
            step: self.step.clone(),
        });
        self.by.cause = Some(world.events.len() - 1);
        self
    }

    pub fn alert(&self, object: Object) -> Alert {
        Alert { by: self.by, object }
    }

    /// Returns the session's shell.
    pub fn log_in(
        mut self,
        world: &mut World,
        from: IpAddr,
        key: Option<&'static str>,
        has_terminal: bool,
    ) -> Actor {
        self.begin_step(&format!("login from {from}"));
        self.by.time_ms += world.dice.roll(100..600);
        self.by.pid = world.new_number(&self.by);
        self.by.session = Some(world.new_number(&self.by));
        self.act(
            world,
            Action::Login {
                from,
                key,
                has_terminal,
            },
        );
        if has_terminal {
            (self.has_terminal, self.pause_ms_max) = (true, MINUTE);
            self.keeps_history = world.setup(self.by.host).histories != Histories::Off;
        }
        self.spawn(world, if has_terminal { "-bash" } else { "bash" })
    }

    pub fn fail_login(&mut self, world: &mut World, from: IpAddr) {
        self.begin_step("failed login");
        self.by.pid = world.new_number(&self.by);
        self.act(world, Action::FailLogin { from });
        self.by.time_ms += world.dice.roll(2 * SECOND..8 * SECOND);
    }

    /// Ends this shell, and the sshd, sudo or su that started it. Returns the time.
    pub fn exit(mut self, world: &mut World) -> i64 {
        self.pause(world);
        self.step = None;
        if self.keeps_history {
            self.write(world, &in_home(self.by.user, ".bash_history"), Content::Data);
        }
        world.exits.insert((self.by.host, self.by.pid), self.by.time_ms);
        world
            .exits
            .insert((self.by.host, self.by.parent), self.by.time_ms + 20);
        self.by.time_ms + 20
    }

    /// Returns the shell on the other host.
    pub fn ssh(
        &mut self,
        world: &mut World,
        options: &str,
        to: Host,
        user: &'static str,
        key: &'static str,
    ) -> Actor {
        let destination = world.dice.pick(&[to.name().to_owned(), to.address().to_string()]);
        let mut client = self.run(world, &format!("ssh {options}{user}@{destination}"));
        client.connect(world, to.address(), 22);
        client
            .cause(to, user)
            .log_in(world, self.by.host.address(), Some(key), self.has_terminal)
    }

    /// cron starts the command in the first seconds of the current minute. Returns its process.
    pub fn start_job(mut self, world: &mut World, command: &str) -> Actor {
        self.begin_step(&format!("job {command}"));
        self.by.time_ms += SECOND - self.by.time_ms % MINUTE;
        (self.by.parent, self.by.pid) = (world.new_number(&self.by), world.new_number(&self.by));
        (self.by.session, self.by.unit) = (Some(world.new_number(&self.by)), Some("cron.service"));
        self.act(world, Action::RunJob(command.to_owned()));
        self.act(world, Action::Execute(format!("/bin/sh -c {command}")));
        self.run_programs(world, command)
    }

    /// Returns the unit's main process.
    pub fn start_unit(&self, world: &mut World, unit: &'static str, command: &str) -> Actor {
        let mut systemd = self.cause(self.by.host, "root");
        systemd.begin_step(unit);
        systemd.by.unit = Some(unit);
        systemd.act(world, Action::StartUnit(unit)).spawn(world, command)
    }

    pub fn request(&mut self, world: &mut World, client: IpAddr, line: &str, status: u16) {
        self.begin_step(line);
        let server = self.by.host;
        for host in (world.proxy != Proxy::Absent)
            .then_some(Host::Edge)
            .into_iter()
            .chain([server])
        {
            self.by.host = host;
            self.act(
                world,
                Action::Request {
                    client,
                    line: line.to_owned(),
                    status,
                },
            );
        }
    }

    /// Runs a command line after a pause. Returns its last process, to which the caller adds the effects.
    pub fn run(&mut self, world: &mut World, line: &str) -> Actor {
        self.pause(world);
        if let Some((client, request)) = self.driver.clone() {
            self.request(world, client, &request, 200);
        }
        self.begin_step(line);
        if self.keeps_history {
            self.act(world, Action::Type(line.to_owned()));
        }
        let last = match self.is_service {
            true => self
                .spawn(world, &format!("sh -c {line}"))
                .run_programs(world, line),
            false => self.run_programs(world, line),
        };
        self.by.time_ms = last.by.time_ms;
        last
    }

    pub fn spawn(&self, world: &mut World, command: &str) -> Actor {
        self.spawn_as(world, self.by.user, command)
    }

    pub fn spawn_as(&self, world: &mut World, user: &'static str, command: &str) -> Actor {
        let mut child = Actor {
            driver: None,
            is_service: false,
            ..self.clone()
        };
        (child.by.user, child.by.parent, child.by.pid) = (user, self.by.pid, world.new_number(&self.by));
        child.act(world, Action::Execute(command.to_owned()));
        child
    }

    /// The process still runs at the time of the trace.
    pub fn stay(&mut self, world: &mut World) -> &mut Actor {
        world.exits.insert((self.by.host, self.by.pid), i64::MAX);
        self
    }

    pub fn write(&mut self, world: &mut World, path: &str, content: Content) -> &mut Actor {
        self.act(
            world,
            Action::Write {
                path: path.to_owned(),
                content,
            },
        )
    }

    pub fn read(&mut self, world: &mut World, path: &str) -> &mut Actor {
        self.act(world, Action::Read(path.to_owned()))
    }

    pub fn connect(&mut self, world: &mut World, to: IpAddr, port: u16) -> &mut Actor {
        self.act(world, Action::Connect { to, port })
    }

    pub fn add_account(&mut self, world: &mut World, account: &'static str) {
        self.act(world, Action::AddAccount(account));
        self.write(world, "/etc/passwd", Content::Data)
            .write(world, "/etc/shadow", Content::Secret);
    }

    pub fn authorize(&mut self, world: &mut World, account: &'static str, key: &'static str) {
        self.write(world, &in_home(account, ".ssh/authorized_keys"), Content::Data);
        self.act(world, Action::Authorize { account, key });
    }

    /// Neither sudo nor the kernel sees pipes, redirections or the shell's own commands.
    fn run_programs(&self, world: &mut World, line: &str) -> Actor {
        let mut last = self.clone();
        for part in line.split(" | ") {
            let command = part.split(" >").next().unwrap().trim_end_matches(" &");
            last = match command.split_once(' ') {
                Some(("cd" | "echo" | "history" | "unset", _)) => continue,
                Some(("sudo", rest)) => {
                    let (logged, started) = if rest == "-i" {
                        ("/bin/bash", "-bash")
                    } else {
                        (rest, rest)
                    };
                    let mut sudo = self.spawn(world, command);
                    sudo.act(world, Action::Sudo(resolve(logged)))
                        .spawn_as(world, "root", started)
                }
                Some(("su", _)) => self
                    .spawn(world, command)
                    .act(world, Action::Su)
                    .spawn_as(world, "root", "-bash"),
                Some(("nohup", rest)) => self.spawn(world, rest),
                _ => self.spawn(world, command),
            };
        }
        last
    }

    fn pause(&mut self, world: &mut World) {
        self.by.time_ms += 100 + world.dice.roll(self.pause_ms_max / 20..self.pause_ms_max);
    }

    fn begin_step(&mut self, name: &str) {
        self.step = (self.by.party == Party::Intruder).then(|| format!("{}: {name}", self.by.host.name()));
    }
}
