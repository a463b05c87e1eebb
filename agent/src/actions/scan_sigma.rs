//! The Sigma part of `host.scan`: tests the running processes, the text logs, the journal and the record with the rules.

mod live;
mod logs;
mod processes;
#[cfg(target_os = "linux")]
mod record;
mod verdicts;

use std::path::PathBuf;
use std::time::Duration;

use catalogue::Gap;
use catalogue::host::{Match, SigmaRules};
use host::confined::Fence;
use host::owners::Owners;
use host::path::bytes_of;
use host::table::Gaps;
use host::threads::blocking;
use host::{ActionError, Refusal, journal};
use rulesets::Kind;
use rulesets::sigma::Set;
use tokio_util::sync::CancellationToken;

use self::verdicts::{OWN_PROCESSES, Verdicts};
use super::output::Listing;
use super::pace::Pace;
use super::rules;
use super::whole_list::LongList;
use crate::context::Context;
use crate::guard::Secrets;

const NOT_EVALUATED_BYTES_MAX: usize = 16 * 1024;
const SKIPPED_BYTES_MAX: usize = 4 * 1024;
/// The part of the answer that Sigma's own lists take.
pub(super) const ANSWER_BYTES_MAX: usize = NOT_EVALUATED_BYTES_MAX + SKIPPED_BYTES_MAX;

/// What to search.
pub(super) struct Order {
    /// None: `/var/log`, the journal and the record.
    pub logs: Option<Vec<PathBuf>>,
    /// Without `logs`: also `/var/log` of each container.
    pub containers: bool,
    pub within: Duration,
    pub cpu_percent: u32,
    pub matches_max: usize,
}

/// A finished search.
pub(super) struct Searched {
    /// The highest level comes first.
    pub matches: Vec<Match>,
    pub records: u64,
    pub record_since_ms: Option<u64>,
    pub skipped: Vec<Gap>,
    /// Matches or gaps were left out.
    pub is_cut: bool,
    /// Some rule had something to test.
    pub has_tested: bool,
    pub rules: SigmaRules,
}

/// The state of a search.
struct Search {
    verdicts: Verdicts,
    skipped: Listing<Gap>,
    owners: Owners,
    since_ms: u64,
    /// Set once the host's record was searched.
    record_since_ms: Option<u64>,
    pace: Pace,
    cancel: CancellationToken,
}

/// Fetches and loads a rule set.
///
/// # Errors
/// `not_found` if it is not published, `invalid_rules` if it has no Sigma rule, and those of fetching evidence.
pub(super) async fn load(context: &Context, ruleset: &str) -> Result<Set, ActionError> {
    let text = rules::text(context, ruleset.to_owned()).await?;
    let set = blocking(move || Ok((Kind::of(&text) == Kind::Sigma).then(|| Set::load(&text)))).await?;
    set.ok_or_else(|| ActionError::new("invalid_rules", format!("{ruleset} has no Sigma rules")))
}

/// # Errors
/// `cancelled`, or `/proc` cannot be listed. A log that cannot be read is in `skipped`.
pub(super) async fn search(context: &Context, set: Set, order: Order) -> Result<Searched, ActionError> {
    let fence = Fence::new(&context.environment.roots);
    let (wants_journal, may_read) = (
        order.logs.is_none() && cfg!(target_os = "linux"),
        journal::is_within(&fence),
    );
    let (environment, cancel) = (context.environment.clone(), context.cancel.clone());
    let (search, problem) = blocking(move || {
        let mut search = Search {
            verdicts: Verdicts::new(set, order.matches_max),
            skipped: Listing::new(200, SKIPPED_BYTES_MAX),
            owners: Owners::read(),
            since_ms: program::now_ms().saturating_sub(order.within.as_millis() as u64),
            record_since_ms: None,
            pace: Pace::new(order.cpu_percent),
            cancel,
        };
        if search.verdicts.has_rules_for(OWN_PROCESSES) {
            processes::search(&mut search)?;
        }
        let secrets = Secrets::find(environment.secret_paths.as_deref(), &fence);
        #[cfg(target_os = "linux")]
        if order.logs.is_none() {
            record::search(&mut search, environment.record_folder(), &fence, &secrets);
        }
        let roots = order
            .logs
            .unwrap_or_else(|| default_logs(&mut search, &fence, order.containers));
        let problem = match (wants_journal, may_read) {
            (true, true) => {
                Secrets::cover_journal(environment.secret_paths.as_deref(), None).then_some("secret")
            }
            (true, false) => Some("outside_policy"),
            (false, _) => None,
        };
        logs::search(
            &mut search,
            &fence,
            &secrets,
            &roots,
            wants_journal && problem.is_none(),
        )?;
        Ok((search, problem))
    })
    .await?;
    if context.cancel.is_cancelled() {
        return Err(ActionError::cancelled());
    }
    search.finish(context, problem).await
}

fn default_logs(search: &mut Search, fence: &Fence, with_containers: bool) -> Vec<PathBuf> {
    let mut gaps = Gaps::default();
    let own = host::layout::log_roots(fence, &mut gaps);
    search.skip_all(&gaps);
    let containers = with_containers.then(|| fence.container_roots());
    let folders = containers.into_iter().flatten().map(|root| root.join("var/log"));
    // Many images have no such folder.
    let folders = folders.filter(|folder| !matches!(fence.open_folder(folder), Err("not_found")));
    own.into_iter().chain(folders).collect()
}

impl Search {
    fn skip(&mut self, path: &[u8], code: Refusal) {
        self.skipped.push(Gap::new(path, code));
    }

    fn skip_all(&mut self, gaps: &Gaps) {
        for gap in &gaps.all {
            self.skip(&bytes_of(&gap.path), gap.code);
        }
    }

    /// Keeps to the share of the processor.
    fn rest(&mut self) -> Result<(), Refusal> {
        if self.pace.is_pause_due() {
            self.pace.pause(&self.cancel);
        }
        match self.cancel.is_cancelled() {
            true => Err("cancelled"),
            false => Ok(()),
        }
    }

    async fn finish(self, context: &Context, journal: Option<Refusal>) -> Result<Searched, ActionError> {
        let judged = self.verdicts.finish();
        // What limits whole sources comes first, so that unreadable files cannot crowd it out.
        let mut skipped = Listing::new(200, SKIPPED_BYTES_MAX);
        let journal = journal.map(|code| Gap::new(b"log:journal", code));
        let is_cut = judged.is_cut || self.skipped.truncated();
        for problem in journal
            .into_iter()
            .chain(judged.gaps)
            .chain(self.skipped.into_items())
        {
            skipped.push(problem);
        }
        let mut rules = LongList::new(10_000, NOT_EVALUATED_BYTES_MAX);
        for rule in judged.not_evaluated {
            rules.push(rule);
        }
        let rules = rules
            .finish(context, "host.scan/not_evaluated.jsonl", false)
            .await?;
        Ok(Searched {
            matches: judged.matches,
            records: judged.records,
            record_since_ms: self.record_since_ms,
            has_tested: judged.has_tested,
            is_cut: is_cut || skipped.truncated() || rules.is_incomplete(),
            skipped: skipped.into_items(),
            rules: SigmaRules {
                evaluated: judged.evaluated as u64,
                not_evaluated: rules.items,
                whole_list: rules.whole,
            },
        })
    }
}
