//! Puts facts and links into words. In a step, the texts from logs stand between backticks. The summary, the chain of
//! links and the names of nodes have no arguments of commands, because people without the right to read logs see them.

use catalogue::table::timeline::{Event, EventKind, Login, Method};
use catalogue::trace::{Certainty, Traced, Verdict, derived};

use super::{Story, sentence};
use crate::facts::files::file_name;
use crate::facts::{ALWAYS, Fact, Familiarity, Sign, shell};
use crate::judgement::Evidence;
use crate::links::{Node, Reason, Service};
use crate::{HOUR, SECOND, moment};

/// The most characters of a command or a request.
const QUOTED_CHARS_MAX: usize = 240;
/// The most links that one step shows.
const LINKS_MAX: usize = 20;
/// The most signs that the summary names.
const SIGNS_MAX: usize = 5;

pub(super) fn quoted(text: &str) -> String {
    format!(
        "`{}`",
        values::shorten(text, QUOTED_CHARS_MAX)
            .to_string()
            .replace('`', "'")
    )
}

impl<'a> Story<'_, 'a> {
    /// What a fact says, as the text of its step.
    pub(super) fn words(&self, fact: &'a Fact) -> String {
        let (text, peer, pid) = (quoted(&fact.text), self.peer_words(fact), fact.pid.unwrap_or(0));
        let target = fact.acts_as().unwrap_or("root");
        let words = match &fact.event {
            Event::Account { target } if fact.new_account().is_some() => {
                format!("created the account {target}: {text}")
            }
            Event::Account { target } => format!("changed the account {target}: {text}"),
            Event::Connection { port, .. } => {
                format!("connected to {peer}, port {}, with {text}", port.unwrap_or(0))
            }
            Event::FileChanged(file) | Event::FileCreated(file) => {
                let verb = if fact.kind == EventKind::FileCreated {
                    "created"
                } else {
                    "changed"
                };
                let is_backdated = file
                    .mtime
                    .is_some_and(|mtime| mtime.saturating_mul(SECOND) < fact.time_ms - HOUR);
                format!(
                    "{verb} {text}{}{}",
                    if is_backdated {
                        ", which shows an older date"
                    } else {
                        ""
                    },
                    self.addresses_after(". It names", fact)
                )
            }
            Event::FileDeleted(_) => format!("deleted {text}"),
            Event::FileRead(_) => format!("read {text}"),
            Event::Incoming { local_port, .. } => format!("{peer} connected to port {local_port}"),
            Event::History { .. } => format!("typed {text}"),
            Event::Job => format!("cron ran {text}"),
            Event::LogCleared { .. } => format!("cleared a log: {}", fact.text),
            Event::Login(login) => self.arrival(fact, login),
            Event::Package => format!("changed a package: {text}"),
            Event::Process {
                has_escaped: true, ..
            } => format!(
                "left the container, and started {text} on its host, where it was still running as process {pid}"
            ),
            Event::Process { .. } => format!(
                "started {text}, which was still running as process {pid}{}",
                self.addresses_after(" and talking to", fact)
            ),
            Event::Request { status, .. } => format!("{peer} requested {text}, and got {status}"),
            Event::SecretFile {
                fingerprint: Some(_), ..
            } => format!("read the private key {text}"),
            Event::SecretFile { .. } => format!("read the secrets in {text}"),
            Event::Service { is_output: true } => format!("{peer} caused the message {text}"),
            Event::Service { is_output: false } => format!("systemd ran {text}"),
            Event::Su { .. } => format!("switched to the account {target}"),
            Event::Sudo { is_refused: true, .. } => format!("was refused {text}"),
            Event::Sudo { .. } => match self.typed_line(fact) {
                Some(line) => format!("ran {}", quoted(&line.text)),
                None => format!("ran {text} as {target}"),
            },
            _ => format!("ran {text}"),
        };
        words
            + if fact.is_unconfirmed {
                ". The journal lacks this line, and any user could have written it"
            } else {
                ""
            }
    }

    /// Where a login or a request came from.
    pub(super) fn peer_words(&self, fact: &'a Fact) -> String {
        let address = fact.peer.as_deref().unwrap_or_default();
        let source = self
            .facts
            .source_of(fact)
            .map(|source| &self.facts.hosts[source].name);
        match (fact.is_request().then(|| self.graph.client(fact)), source) {
            (Some(Some(client)), Some(proxy)) => format!("{client}, through {proxy},"),
            (Some(None), _) => format!("somebody at or behind {}", source.map_or(address, String::as_str)),
            (_, Some(source)) => format!("{source} ({address})"),
            (_, None) => address.to_owned(),
        }
    }

    /// A short name of a node, by which people can look it up.
    pub(super) fn name(&self, node: Node<'a>) -> String {
        let fact = match node {
            Node::Service(_, Service::Unit(unit)) => return format!("the service {unit}"),
            Node::Service(_, Service::Container(name)) => return format!("the container {name}"),
            Node::Service(_, Service::Account(account)) => {
                return format!("a service of the account {account}");
            }
            Node::Fact(fact) => fact,
        };
        let account = fact.user.as_deref().unwrap_or("root");
        match fact.kind {
            EventKind::Login if fact.peer.is_some() => {
                format!("the login of {account} from {}", self.peer_words(fact))
            }
            EventKind::Login => format!("the local login of {account}"),
            _ if fact.is_request() => format!("a request of {}", self.peer_words(fact).trim_end_matches(',')),
            EventKind::Job => {
                let program = shell::words(&fact.text).next().unwrap_or_default();
                format!("the cron job {} of {account}", quoted(program))
            }
            EventKind::Service => format!("a run of {}", fact.unit.as_deref().unwrap_or("a unit")),
            EventKind::FileChanged | EventKind::FileCreated => {
                format!("the change of {}", quoted(&fact.text))
            }
            _ => format!("the {} of {account}", noun(node)),
        }
    }

    /// The links from the start of the trace to a fact.
    pub(super) fn why(&self, fact: &'a Fact) -> Vec<String> {
        let mut lines = Vec::from_iter(self.trail.path_to(fact.into()).into_iter().map(|edge| {
            let time = edge
                .to
                .fact()
                .map(|fact| format!(" at {}", &moment(self.graph.time_ms(fact))[11..19]))
                .unwrap_or_default();
            let process = edge
                .to
                .fact()
                .and_then(|fact| fact.processes().first())
                .map(|own| format!(" of {}[{}]", file_name(&own.program), own.key.pid))
                .unwrap_or_default();
            sentence(&format!(
                "{}{process} on {}{time} ({}): {}",
                noun(edge.to),
                self.host_name(edge.to),
                edge.certainty.as_str(),
                edge.reason.words()
            ))
        }));
        if lines.len() > LINKS_MAX {
            let left_out = lines.len() - LINKS_MAX;
            lines.splice(1..=left_out, [format!("{left_out} further links")]);
        }
        lines.extend(
            self.controller(fact)
                .map(|address| format!("it happened beneath a shell that had connected to {address}")),
        );
        lines
    }

    pub(super) fn summary(&self, told: &Traced, evidence: &Evidence) -> String {
        let verdict = told.verdict;
        let Some(first) = self.actors.first() else {
            return match self.trail.nodes().next() {
                _ if verdict == Verdict::Explained => "A person has marked its cause as innocent.".to_owned(),
                Some(service @ Node::Service(..)) => {
                    format!("Nothing unusual was found in {}.", self.name(service))
                }
                Some(_) => "The address was there, but nothing shows that it got in.".to_owned(),
                None => "No login, job or request was found that caused it.".to_owned(),
            };
        };
        let entry = self.entry_request().map_or(first.node, Node::Fact);
        let host = self.entry_host().unwrap_or(entry.host());
        let how = match entry {
            _ if self.poisoned_command().is_some() => format!(" through code that {} ran", self.name(entry)),
            Node::Service(_, Service::Container(_)) => format!(", in {}", self.name(entry)),
            Node::Fact(login) if login.kind == EventKind::Login && login.host == host => {
                let from = login.peer.as_ref().map(|address| format!(" from {address}"));
                format!(
                    " as {}{}",
                    login.user.as_deref().unwrap_or_default(),
                    from.unwrap_or_default()
                )
            }
            Node::Fact(fact) if !fact.is_request() && !fact.is_run() => {
                " in a way that no log shows".to_owned()
            }
            _ => format!(" through {}", self.name(entry)),
        };
        let who = format!("on {}{how}", self.facts.hosts[host].name);
        let mut signs = Vec::from_iter(&evidence.signs);
        signs.sort_by_key(|sign| !(verdict == Verdict::Intrusion && sign.takes_data()));
        let mut deeds = Vec::from_iter(signs.iter().take(SIGNS_MAX).map(|sign| sign.words()));
        let is_told = deeds.contains(&Sign::DeletesBackups.words());
        if verdict == Verdict::Intrusion && derived::has_destroyed_data(told) && !is_told {
            deeds.insert(0, "destroyed data");
        }
        let deeds = deeds.join("; ");
        let is_recorded = self.certainty(entry) == Certainty::Recorded
            && self.entry_request().or(self.poisoned_command()).is_none();
        let goes_back = if is_recorded {
            "It goes back"
        } else {
            "It probably goes back"
        };
        match (verdict, evidence.origin) {
            (Verdict::Intrusion, _) if deeds.is_empty() => {
                format!("{goes_back} to activity {who}, which was not the team's.")
            }
            (Verdict::Intrusion, _) if is_recorded => format!("An intruder came in {who}. They {deeds}."),
            (Verdict::Intrusion, _) => format!("An intruder came in, probably {who}. They {deeds}."),
            (Verdict::Explained, _) if !is_recorded => {
                format!("Ordinary activity probably explains it: work {who}, which is usual there.")
            }
            (Verdict::Explained, _) => {
                format!("Ordinary activity explains it: work {who}, which is usual there.")
            }
            (_, Familiarity::Usual) if evidence.is_ordinary() || deeds.is_empty() => {
                format!("Ordinary activity {who} explains a part of it. The rest was not found or not read.")
            }
            (_, Familiarity::Usual) => format!(
                "{goes_back} to work {who}, which is a usual way in. But they {deeds}. Ask whether that was intended."
            ),
            _ if self
                .trail
                .path_to(first.node)
                .first()
                .is_some_and(|edge| edge.reason == Reason::NearAlert) =>
            {
                format!(
                    "Its cause was not found. At about that time somebody was {who}, which is not known to be usual. Ask whether that was one of your team."
                )
            }
            _ if deeds.is_empty() => format!(
                "{goes_back} to activity {who}, which is not known to be usual. Ask whether that was one of your team."
            ),
            _ => {
                format!("{goes_back} to somebody {who}, who {deeds}. Ask whether that was one of your team.")
            }
        }
    }

    fn arrival(&self, fact: &'a Fact, login: &Login) -> String {
        let from = match (&login.from, &login.tty) {
            (Some(_), _) => format!("from {}", self.peer_words(fact)),
            (None, Some(terminal)) => format!("at the terminal {terminal}"),
            (None, None) => "from an unknown place".to_owned(),
        };
        let mut keys = self.facts.on(fact.host, EventKind::AuthorizedKey, ALWAYS);
        let named =
            keys.find(|key| key.event.fingerprint() == fact.event.fingerprint() && !key.text.is_empty());
        let with = match (named, &login.fingerprint, &login.method) {
            (Some(key), ..) => format!(" with the key {}", quoted(&key.text)),
            (_, Some(fingerprint), _) => format!(" with the key {fingerprint}"),
            (.., Some(Method::PublicKey)) => " with a key".to_owned(),
            (.., Some(Method::Password)) => " with a password".to_owned(),
            (.., Some(method)) => format!(" by the method {method}"),
            (.., None) => String::new(),
        };
        format!("logged in {from}{with}")
    }

    fn addresses_after(&self, words: &str, fact: &Fact) -> String {
        let addresses = Vec::from_iter(
            self.facts
                .outside_addresses(fact)
                .filter(|address| !fact.text.contains(address))
                .take(3),
        );
        if addresses.is_empty() {
            String::new()
        } else {
            format!("{words} {}", addresses.join(", "))
        }
    }
}

fn noun(node: Node<'_>) -> &'static str {
    match node.fact().map(|fact| fact.kind) {
        None | Some(EventKind::Service) => "service",
        Some(EventKind::Account) => "change of an account",
        Some(EventKind::FailedLogin) => "failed login",
        Some(EventKind::FileChanged | EventKind::FileCreated) => "written file",
        Some(EventKind::FileDeleted) => "deleted file",
        Some(EventKind::FileRead) => "read of a file",
        Some(EventKind::Incoming) => "connection",
        Some(EventKind::History) => "typed line",
        Some(EventKind::LogCleared) => "cleared log",
        Some(EventKind::SecretFile) => "read of a secret",
        Some(EventKind::Su | EventKind::Sudo) => "command",
        Some(kind) => kind.as_str(),
    }
}
