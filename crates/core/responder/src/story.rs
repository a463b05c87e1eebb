//! Compares stories, and makes the command that gives one to an incident.

use std::collections::BTreeSet;

use catalogue::trace::{
    Access, Certainty, Exposure, IndicatorKind, SENDS_FILES, Standing, Step, Traced, TracedAccount, Verdict,
    derived,
};
use engine::command::attack::{AttackCommand, News, Story};
use engine::command::incidents::{IncidentId, Observable};
use engine::id::Digest;
use engine::level::RESPONDER_LEVEL;
use engine::state::Run;
use engine::state::incidents::Incident;
use engine::{State, Timestamp};

use crate::time_ms;

/// The longest name in a piece of news.
const NAME_CHARS_MAX: usize = 200;

/// The rare things of a story. Two stories that share one are about the same intruder. A host, an account or a rule is
/// not rare.
#[derive(Clone, Debug, Default)]
pub struct Marks(BTreeSet<Mark>);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    /// Outside the fleet.
    Address(String),
    /// The fingerprint of a key that the intruder has used or planted.
    Key(String),
    /// A password that they have used, by host and name.
    Password(String, String),
    /// A file that they have added, by host and path.
    File(String, String),
    /// A record of a log, such as the login of a hop.
    Step(String),
}

impl Marks {
    pub fn of(story: &Traced) -> Marks {
        let steps = story.steps.iter().map(|step| Mark::Step(step.id.clone()));
        let indicators = story
            .indicators
            .iter()
            .filter(|one| one.marks_intruder())
            .filter_map(|one| match one.kind {
                IndicatorKind::Address => Some(Mark::Address(one.value.clone())),
                IndicatorKind::Key => Some(Mark::Key(one.value.clone())),
                IndicatorKind::File => Some(Mark::File(one.host.clone()?, one.value.clone())),
                IndicatorKind::Account
                | IndicatorKind::ChangedAccount
                | IndicatorKind::ChangedFile
                | IndicatorKind::Process => None,
            });
        let credentials = used_credentials(story).map(|used| match &used.fingerprint {
            Some(fingerprint) => Mark::Key(fingerprint.clone()),
            None => Mark::Password(used.host.clone(), used.place.clone()),
        });
        Marks(steps.chain(indicators).chain(credentials).collect())
    }

    /// Whether both stories have the same intruder.
    pub fn meet(&self, other: &Marks) -> bool {
        !self.0.is_disjoint(&other.0)
    }
}

/// A story that is about to become an incident's.
pub struct Sequel {
    /// With all that earlier traces have found.
    pub story: Traced,
    news: Vec<News>,
}

impl Sequel {
    /// `earlier` is the story that the incident has. None: it has none, or that evidence is gone.
    pub fn new(incident: &Incident, earlier: Option<Traced>, later: Traced) -> Sequel {
        let (attack, mut known) = (&incident.attack, earlier.as_ref().map(facts).unwrap_or_default());
        let hosts = attack.hosts().iter().map(ToString::to_string);
        known.extend(hosts.chain(attack.accounts().iter().cloned()).map(News::Reached));
        // A story from before a mark or a split has what followed from the innocent step or the other alerts.
        let still_counts = attack.story.as_ref().is_some_and(|story| {
            !attack.is_split && attack.innocent.keys().all(|step| story.innocent.contains(step))
        });
        let story = match earlier {
            Some(earlier) if still_counts => trace::merge(earlier, later),
            _ => later,
        };
        // The first story is a part of the first page.
        let news = match attack.story {
            Some(_) => facts(&story).difference(&known).cloned().collect(),
            None => Vec::new(),
        };
        Sequel { story, news }
    }
}

/// The command that gives an incident a story, which `run` has told and which is stored as `sha256`. `joins` are the
/// other incidents of the same intrusion.
pub fn record(
    state: &State,
    incident: &Incident,
    run: &Run,
    sequel: &Sequel,
    sha256: Digest,
    joins: Vec<IncidentId>,
) -> AttackCommand {
    let (story, has_level) = (&sequel.story, state.feature_level() >= RESPONDER_LEVEL);
    let mut kept = Story {
        run: run.id,
        sha256,
        verdict: story.verdict,
        hosts: Vec::new(),
        innocent: incident.attack.innocent.keys().cloned().collect(),
        accounts: Vec::new(),
        again_at: (story.providers.as_ref())
            .and_then(|found| time_ms(found.again.as_ref()?))
            .map(Timestamp),
        late_hosts: BTreeSet::new(),
    };
    let mut indicators = Vec::new();
    if story.verdict == Verdict::Intrusion {
        kept.hosts
            .extend(story.hosts.iter().filter_map(|host| host.parse().ok()));
        kept.accounts
            .extend(taken_accounts(story).map(TracedAccount::in_words));
        indicators.extend(observables(story));
    }
    // The leader's trace has no scope, and would take the story away from a person who has one.
    let may_trace_again = state.scoped_requester(run.id).is_none() && incident.drill.is_none();
    if has_level && may_trace_again && story.verdict != Verdict::Explained {
        kept.late_hosts = state.late_hosts(run);
    }
    AttackCommand::Traced {
        replaces: incident.attack.story_sha256(),
        story: kept,
        summary: story.summary.clone(),
        indicators,
        joins,
        news: if has_level {
            sequel.news.clone()
        } else {
            Vec::new()
        },
    }
}

/// Whether a later story is about the intruders of an earlier one, and about nobody else.
pub(crate) fn covers(earlier: &Traced, later: &Traced) -> bool {
    let known = BTreeSet::from_iter(entries(earlier));
    Marks::of(earlier).meet(&Marks::of(later)) && entries(later).all(|address| known.contains(address))
}

/// What people must know of a story.
fn facts(story: &Traced) -> BTreeSet<News> {
    if story.verdict != Verdict::Intrusion {
        return BTreeSet::new();
    }
    let short = |name: &str| values::shorten(name, NAME_CHARS_MAX).into_owned();
    let reached = story
        .hosts
        .iter()
        .cloned()
        .chain(taken_accounts(story).map(TracedAccount::in_words));
    let mut facts = BTreeSet::from_iter(reached.map(News::Reached));
    facts.extend(entries(story).map(|address| News::Entry(short(address))));
    facts.extend(used_credentials(story).map(|used| {
        News::Credential(match &used.fingerprint {
            Some(fingerprint) => format!("the key {fingerprint}"),
            None => format!("{} on {}", short(&used.place), used.host),
        })
    }));
    for step in &story.steps {
        let has_sign = |name: &str| step.signs.iter().any(|sign| sign == name);
        if is_as_root(step) {
            facts.insert(News::Root);
        }
        if step.collects_data() || has_sign(SENDS_FILES) {
            facts.insert(News::Theft);
        }
        if step.clears_logs() {
            facts.insert(News::Damage);
        }
    }
    if derived::has_destroyed_data(story) {
        facts.insert(News::Damage);
    }
    facts
}

fn is_as_root(step: &Step) -> bool {
    step.as_root().is_some() || (step.connection.is_none() && step.account.as_deref() == Some("root"))
}

/// The addresses outside the fleet from which intruders came in.
fn entries(story: &Traced) -> impl Iterator<Item = &String> {
    let from_outside = story.visits.iter().filter(|visit| visit.from_host.is_none());
    from_outside.filter_map(|visit| visit.address.as_ref())
}

/// The credentials that a record of a login names. If it names none, a story lists all keys of the account.
fn used_credentials(story: &Traced) -> impl Iterator<Item = &catalogue::trace::Credential> {
    story.credentials.iter().filter(|credential| {
        credential.exposure == Exposure::Used
            && credential.last_link.unwrap_or(credential.certainty) == Certainty::Recorded
    })
}

fn taken_accounts(story: &Traced) -> impl Iterator<Item = &TracedAccount> {
    let accounts = story.accounts().iter();
    accounts.filter(|account| account.standing != Standing::Doubtful)
}

/// The indicators that people search for, and the accounts that the intruder has logged in to.
fn observables(story: &Traced) -> impl Iterator<Item = Observable> {
    let indicators = story
        .indicators
        .iter()
        .filter(|one| one.marks_intruder())
        .filter_map(|one| {
            let kind = match one.kind {
                IndicatorKind::Address if one.value.contains(':') => "ipv6-addr",
                IndicatorKind::Address => "ipv4-addr",
                IndicatorKind::Account | IndicatorKind::ChangedAccount => "user-account",
                IndicatorKind::File | IndicatorKind::ChangedFile => "file",
                IndicatorKind::Key => "x-ssh-key",
                IndicatorKind::Process => return None,
            };
            Some((kind, &one.value, one.host.as_ref()))
        });
    let logins = story.visits.iter().filter(|visit| visit.access == Access::Login);
    let misused =
        logins.filter_map(|visit| Some(("user-account", visit.account.as_ref()?, Some(&visit.host))));
    let taken =
        taken_accounts(story).map(|account| ("user-account", &account.user, Some(&account.connection)));
    indicators
        .chain(misused)
        .chain(taken)
        .map(|(kind, value, host)| Observable {
            kind: kind.to_owned(),
            value: value.clone(),
            name: host.map(|host| format!("on {host}")),
        })
}
