//! Tells a judgement. Nothing here decides who is the intruder.

mod authority;
mod credentials;
mod ends;
mod files;
mod indicators;
mod merge;
mod recorded;
mod steps;
mod visits;
mod wording;
mod work;

use std::collections::BTreeSet;

use catalogue::table::timeline::EventKind;
use catalogue::trace::Certainty::{self, Inferred, Recorded};
use catalogue::trace::{
    ATTRIBUTIONS_MAX, LISTED_MAX, Question, Response, Source, TEXT_CHARS_MAX, Traced, Verdict,
};

pub use self::authority::deeds_in_words;
pub(crate) use self::ends::{end, list};
pub(crate) use self::indicators::distinct;
pub use self::merge::merge;
use self::visits::Actor;
use crate::facts::{ALWAYS, Facts, Familiarity};
use crate::judgement::{Judgement, unattributed};
use crate::links::{Graph, Node};
use crate::walk::Trail;
use crate::{Lead, moment};

/// The most steps of a story.
pub(crate) const STEPS_MAX: usize = 1_000;
/// The most credentials. With the other lists, they fit into an output.
const CREDENTIALS_MAX: usize = 30;

struct Story<'s, 'a> {
    facts: &'a Facts,
    graph: &'s Graph<'a>,
    trail: &'s Trail<'a>,
    /// Those who have acted on a host, in the order of their arrival.
    actors: Vec<Actor<'a>>,
}

pub fn ask(questions: Vec<Question>, search: Option<Question>) -> Traced {
    Traced {
        steps: Vec::new(),
        whole_list: None,
        done: false,
        questions,
        search,
        verdict: Verdict::Unknown,
        summary: "The trace goes on.".to_owned(),
        entry: None,
        hosts: Vec::new(),
        visits: Vec::new(),
        indicators: Vec::new(),
        credentials: Vec::new(),
        trail_ends: Vec::new(),
        sources: Vec::new(),
        providers: None,
        attributions: None,
        truncated: false,
    }
}

/// `limits` are those that the trace has reached, in words.
pub fn tell<'a>(
    graph: &Graph<'a>,
    leads: &[Lead],
    judgement: &Judgement<'a>,
    mut limits: BTreeSet<String>,
) -> Traced {
    let (facts, Judgement { trail, evidence, .. }) = (graph.facts, judgement);
    // The limits that follow only shorten the story's lists, and have hidden nothing from the judgement.
    let has_unread_rows = !limits.is_empty();
    let story = Story {
        facts,
        graph,
        trail,
        actors: visits::actors(graph, trail),
    };
    let mut told = Traced {
        done: true,
        verdict: judgement.verdict,
        steps: story.steps(leads),
        ..ask(Vec::new(), None)
    };
    let is_intrusion = judgement.verdict == Verdict::Intrusion;
    // If a colleague disowns grave deeds, the plan must be able to offer their removal.
    if judgement.is_accused || evidence.is_grave() || evidence.origin != Familiarity::Usual {
        // To name somebody as the entry is to blame them.
        told.entry = story.entry().filter(|_| judgement.is_accused);
        told.hosts = story.hosts(is_intrusion);
        told.visits = story.visits();
        told.indicators = story.indicators();
        told.credentials = story.credentials();
    }
    let of_leads = leads
        .iter()
        .filter_map(|lead| facts.host_named(lead.host.as_deref()?));
    let sources = trail.logins().filter_map(|login| facts.source_of(login));
    let concerned = BTreeSet::from_iter(trail.nodes().map(Node::host).chain(of_leads).chain(sources));
    let tampering = Vec::from_iter(concerned.iter().flat_map(|host| story.tampering(*host)));
    let is_tampered = !tampering.is_empty();
    told.steps.extend(tampering);
    told.steps
        .sort_by_key(|step| step.signs.is_empty() && step.address.is_none() && step.kind.is_some());
    limits.extend(cut(&mut told.steps, STEPS_MAX, "steps"));
    told.steps.sort_by(|one, other| one.time.cmp(&other.time));
    limits.extend(cut(&mut told.credentials, CREDENTIALS_MAX, "credentials"));
    limits.extend(cut(&mut told.hosts, LISTED_MAX, "hosts"));
    limits.extend(cut(&mut told.visits, LISTED_MAX, "visits"));
    limits.extend(indicators::cut_to_size(&mut told.indicators));

    told.trail_ends = ends::of_leads(facts, leads);
    told.trail_ends.extend(
        concerned
            .iter()
            .flat_map(|host| story.gaps_of_record(*host, leads)),
    );
    let has_gap = is_tampered || !told.trail_ends.is_empty() || has_unread_rows;
    let hosts = || concerned.iter().map(|id| &facts.hosts[*id]);
    let is_blind = has_gap || hosts().any(ends::may_hide_intruder);
    let may_miss_owner = has_gap || hosts().any(ends::may_hide_owner);
    if judgement.verdict != Verdict::Explained {
        told.trail_ends
            .extend(story.open_ends(&judgement.inquiry.bystanders, judgement.is_accused));
    } else if is_blind || !limits.is_empty() {
        told.verdict = Verdict::Unknown;
    }
    told.trail_ends.extend(ends::unread(facts, &concerned, &limits));
    told.trail_ends.truncate(LISTED_MAX);
    let logs = concerned
        .iter()
        .flat_map(|id| facts.on(*id, EventKind::Source, ALWAYS));
    told.sources.extend(logs.take(2 * LISTED_MAX).map(|log| Source {
        host: facts.hosts[log.host].name.clone(),
        name: values::first_chars(&log.text, 40).to_owned(),
        since: moment(log.time_ms),
    }));
    let mut attributions = judgement.attributions.clone();
    if may_miss_owner
        && attributions
            .first()
            .is_some_and(|first| first.response == Response::Keep)
    {
        attributions.insert(0, unattributed(facts, leads));
        attributions.truncate(ATTRIBUTIONS_MAX);
    }
    let by_authority = authority::summary(told.verdict, &attributions);
    told.summary = sentence(&by_authority.unwrap_or_else(|| story.summary(&told, evidence)));
    told.attributions = (!attributions.is_empty()).then_some(attributions);
    told
}

impl<'a> Story<'_, 'a> {
    fn certainty(&self, node: impl Into<Node<'a>>) -> Certainty {
        self.trail.certainty(node).unwrap_or(Inferred)
    }

    fn host_name(&self, node: impl Into<Node<'a>>) -> String {
        self.facts.hosts[node.into().host()].name.clone()
    }
}

/// Shortens a list, and returns the words for that limit.
pub(crate) fn cut<T>(list: &mut Vec<T>, length_max: usize, what: &str) -> Option<String> {
    let length = list.len();
    list.truncate(length_max);
    (length > length_max).then(|| format!("only {length_max} of {length} {what} are listed"))
}

pub(crate) fn sentence(text: &str) -> String {
    values::shorten(text, TEXT_CHARS_MAX - 10).to_string()
}

fn recorded_if(is_recorded: bool) -> Certainty {
    if is_recorded { Recorded } else { Inferred }
}
