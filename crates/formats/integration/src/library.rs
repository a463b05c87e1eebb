//! The integrations that come with Cordon.

use std::sync::{Arc, LazyLock, OnceLock};

use catalogue::custom::Custom;
use embedded::Collection::Integrations;

use crate::Integration;

/// This line marks the parts of a file that runs omit. A leader below feature level 5 would refuse `read_back`
/// and the actions of that level.
const NOT_IN_RUNS: &str = "# Runs do not carry what follows, up to `examples` or the end.";

/// What is made of one file at its first use, because compiling is slow.
#[derive(Default)]
struct Cached {
    integration: OnceLock<Arc<Integration>>,
    actions: OnceLock<Vec<(Custom, Arc<str>)>>,
}

/// Their names, sorted.
pub fn names() -> impl Iterator<Item = &'static str> {
    Integrations.files().iter().map(|(name, _)| *name)
}

/// The text of one.
pub fn text(name: &str) -> Option<&'static str> {
    Integrations.text(name)
}

/// One of them, compiled at its first use.
pub fn find(name: &str) -> Option<Arc<Integration>> {
    let (text, cached) = entry(name)?;
    Some(cached.integration.get_or_init(|| compile(text)).clone())
}

fn compile(text: &str) -> Arc<Integration> {
    Arc::new(crate::compile(text).expect("a test compiles the whole library"))
}

/// The custom actions of one of them, each with its text. Their names begin with the integration's and a dot.
pub(crate) fn custom_actions(name: &str) -> &'static [(Custom, Arc<str>)] {
    let Some((text, cached)) = entry(name) else {
        return &[];
    };
    cached.actions.get_or_init(|| {
        let shortened = shorten_for_runs(text);
        let (text, compiled) = match shortened.as_deref() {
            Some(short) => (short, declares_actions(short).then(|| compile(short))),
            None => (text, declares_actions(text).then(|| find(name)).flatten()),
        };
        let actions = compiled
            .iter()
            .flat_map(|integration| integration.custom_actions(|_| true));
        let text = Arc::<str>::from(text);
        actions.map(|custom| (custom, text.clone())).collect()
    })
}

/// None: runs carry the whole text.
fn shorten_for_runs(text: &str) -> Option<String> {
    let (head, rest) = text.split_once(NOT_IN_RUNS)?;
    let examples = rest
        .split(NOT_IN_RUNS)
        .filter_map(|part| part.get(part.find("\nexamples:")?..));
    Some([head].into_iter().chain(examples).collect())
}

/// Most files only implement built-in actions, and need not be compiled to find that out.
fn declares_actions(text: &str) -> bool {
    let root = expr::yaml::read(text).expect("a test compiles the whole library");
    match root.get("actions").map(|actions| &actions.data) {
        Some(expr::yaml::Data::Map(actions)) => {
            actions.iter().any(|(_, action)| action.get("impact").is_some())
        }
        _ => false,
    }
}

fn entry(name: &str) -> Option<(&'static str, &'static Cached)> {
    static CACHE: LazyLock<Vec<Cached>> = LazyLock::new(|| names().map(|_| Cached::default()).collect());
    let position = Integrations.position(name)?;
    Some((Integrations.files()[position].1, &CACHE[position]))
}
